// The description of the driver, and Pebble's options for its settings, as a value and as code.
// Files that comments name are those of Pebble's module.

package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"ringbench/drivers/pebble/store"
)

const sources = "https://github.com/cockroachdb/pebble/blob/v2.1.7/"

// This must be the version of go.mod. A build of another one replaces both.
const version = "2.1.7"

// Pebble accepts an empty key, but then panics in a flush (`Separator` in
// internal/base/comparer.go).
const description = `{
  "name": "pebble",
  "description": "Pebble, the LSM tree of CockroachDB, in Go",
  "version": "` + version + `",
  "runtime": "go",
  "exportExtension": "go",
  "supports": {
    "durability": ["memory", "os", "group", "sync"],
    "snapshot": true, "compact": true, "verifiesReads": true, "threads": "all",
    "minKeyBytes": 1, "maxValueBytes": 67108864
  },
  "differences": [
    "Tables have the newest format and Bloom filters, and three compactions can run instead of one.",
    "Memtables are sized from the cache, instead of having 4 MiB.",
    "At durability os, writes use pebble.Sync with a log that ignores syncs.",
    "A manual compaction also rewrites blob files that are young or have little garbage."
  ],
  "settings": {
    "memtableBytes": {
      "kind": "integer", "default": 0, "min": 0, "max": 2147483648,
      "defaultText": "a quarter of the cache, at most 64 MiB",
      "rangeNote": "at least 64 KiB is used",
      "meaning": "size of each of the two memtables, which Pebble takes from the cache"
    },
    "bloomBits": {
      "kind": "integer", "default": 10, "min": 0, "max": 64,
      "meaning": "bits per key of the Bloom filters, or 0 for none"
    },
    "compression": {"kind": "boolean", "default": true, "meaning": "compress blocks with Snappy"},
    "compactions": {
      "kind": "integer", "default": 3, "min": 1, "max": 64,
      "meaning": "most compactions that run at once, when Pebble falls behind"
    },
    "blockBytes": {
      "kind": "integer", "default": 4096, "min": 256, "max": 4194304,
      "meaning": "size of a block of a table, before compression"
    },
    "levelBaseBytes": {
      "kind": "integer", "default": 67108864, "min": 65536, "max": 1099511627776,
      "meaning": "maximum size of the level into which level 0 is compacted"
    },
    "level0StopWrites": {
      "kind": "integer", "default": 12, "min": 4, "max": 1000000,
      "meaning": "number of overlapping tables in level 0 at which writes stall"
    },
    "largeValueBytes": {
      "kind": "integer", "default": 0, "min": 0, "max": 1073741824,
      "meaning": "values of at least this size are stored in blob files, or 0 for none"
    },
    "forceCompact": {
      "kind": "boolean", "default": true,
      "meaning": "compact also rewrites blob files that are young or have little garbage"
    }
  },
  "profiles": [
    {
      "name": "value-separation", "settings": {"largeValueBytes": 512},
      "valueBytesMin": 512,
      "why": "compactions rewrite fewer large values, but reading one takes another block",
      "source": "` + sources + `cmd/pebble/db.go, except that it never rewrites blob files"
    },
    {
      "name": "large-blocks", "settings": {"blockBytes": 32768},
      "why": "scans and compactions handle fewer blocks, but a cache miss reads more bytes",
      "source": "` + sources + `cmd/pebble/db.go"
    },
    {
      "name": "few-stalls", "settings": {"level0StopWrites": 1000},
      "helps": "writes",
      "why": "writes do not wait for compactions of level 0, but reads may check more tables",
      "source": "` + sources + `cmd/pebble/db.go"
    },
    {
      "name": "no-compression", "settings": {"compression": false},
      "why": "reads and compactions use less CPU time, but compressible data takes more disk space",
      "source": "ringbench's own; Pebble offers it without advice"
    },
    {
      "name": "large-memtables", "settings": {"memtableBytes": {"cacheFraction": 0.375}},
      "helps": "writes",
      "why": "writes cause fewer flushes and compactions, but less of the cache is left for reads",
      "source": "ringbench's own size; ` + sources + `cmd/pebble/db.go has 16 times the default"
    },
    {
      "name": "small-memtables", "settings": {"memtableBytes": {"cacheFraction": 0.03125}},
      "helps": "reads",
      "why": "more of the cache is left for reads, but writes cause more flushes and compactions",
      "source": "ringbench's own size; the default in ` + sources + `options.go is 4 MiB"
    }
  ]
}`

// Blob files are rewritten while more than this part of their values is garbage. It is the example
// of `ValueSeparationPolicy` in options.go. Pebble's benchmarks never rewrite them, which would
// leave the garbage of a long-lived store on its disk.
const garbageRatioMax = 0.2

// Younger blob files are not rewritten, since compactions may still drop them. The age is that of
// cmd/pebble/db.go.
const rewriteAgeMin = 5 * time.Minute

func newOptions(config Config) *pebble.Options {
	read := func(name string) int { return int(config.Integer(name)) }
	// The limits of 64 MiB and 3 compactions are those of Pebble's benchmarks (cmd/pebble/db.go).
	memTableBytes := cmp.Or(int64(read("memtableBytes")), min(config.CacheBytes/4, 64<<20))
	isCompressed := config.Boolean("compression")
	options := store.NewOptions(uint64(max(memTableBytes, 64<<10)), read("bloomBits"), isCompressed)
	// Pebble would replace 0 with its default.
	options.CacheSize = max(config.CacheBytes, 1)
	compactions := read("compactions")
	options.CompactionConcurrencyRange = func() (int, int) { return 1, compactions }
	options.LBaseMaxBytes = int64(read("levelBaseBytes"))
	options.L0StopWritesThreshold = read("level0StopWrites")
	// The other levels inherit it.
	options.Levels[0].BlockSize = read("blockBytes")
	policy := pebble.ValueSeparationPolicy{
		Enabled:     read("largeValueBytes") > 0,
		MinimumSize: read("largeValueBytes"),
		// The depth is that of cmd/pebble/db.go.
		MaxBlobReferenceDepth: 10,
		RewriteMinimumAge:     rewriteAgeMin,
		TargetGarbageRatio:    garbageRatioMax,
	}
	options.Experimental.ValueSeparationPolicy = func() pebble.ValueSeparationPolicy {
		return policy
	}
	return options
}

// Export returns a file of Go that opens a store with the same options.
func (e *engine) Export() string {
	options := newOptions(e.config)
	var code strings.Builder
	add := func(format string, args ...any) { fmt.Fprintf(&code, format+"\n", args...) }
	const module = "github.com/cockroachdb/pebble/v2"
	bloomBits := e.config.Integer("bloomBits")
	skipsSync := !e.config.Synced && !e.config.Buffered
	add("package store\n\nimport (")
	policy := options.Experimental.ValueSeparationPolicy()
	if skipsSync {
		add("\t%q\n\t%q", "errors", "strings")
	}
	if policy.Enabled {
		add("\t%q", "time")
	}
	if skipsSync || policy.Enabled {
		add("")
	}
	add("\t%q", module)
	if bloomBits > 0 {
		add("\t%q", module+"/bloom")
	}
	add("\t%q", module+"/sstable")
	if skipsSync {
		add("\t%q", module+"/vfs")
	}
	add(")\n")
	add("// Open opens a store of Pebble %s.\n//\n%s", version, describeWrites(e.config))
	add("func Open(dir string) (*pebble.DB, error) {")
	add("\to := &pebble.Options{FormatMajorVersion: pebble.FormatNewest}")
	add("\to.CacheSize = %d // This includes the memtables.", options.CacheSize)
	add("\to.MemTableSize = %d", options.MemTableSize)
	add("\to.LBaseMaxBytes = %d", options.LBaseMaxBytes)
	add("\to.L0StopWritesThreshold = %d", options.L0StopWritesThreshold)
	lower, upper := options.CompactionConcurrencyRange()
	add("\to.CompactionConcurrencyRange = func() (int, int) { return %d, %d }", lower, upper)
	add("\t// The other levels inherit the options of level 0.")
	add("\to.Levels[0].BlockSize = %d", options.Levels[0].BlockSize)
	if bloomBits > 0 {
		add("\to.Levels[0].FilterPolicy = bloom.FilterPolicy(%d)", bloomBits)
	}
	compression := "NoCompression"
	if e.config.Boolean("compression") {
		compression = "SnappyCompression"
	}
	add("\to.Levels[0].Compression = func() *sstable.CompressionProfile {")
	add("\t\treturn sstable.%s\n\t}", compression)
	if policy.Enabled {
		add("\to.Experimental.ValueSeparationPolicy = func() pebble.ValueSeparationPolicy {")
		add("\t\treturn pebble.ValueSeparationPolicy{")
		add(
			"\t\t\tEnabled: true, MinimumSize: %d, MaxBlobReferenceDepth: %d, TargetGarbageRatio: %g,",
			policy.MinimumSize, policy.MaxBlobReferenceDepth, policy.TargetGarbageRatio,
		)
		add("\t\t\tRewriteMinimumAge: %g * time.Minute,", policy.RewriteMinimumAge.Minutes())
		add("\t\t}\n\t}")
	}
	if skipsSync {
		add("\to.FS = logFS{vfs.Default}")
	}
	add("\treturn pebble.Open(dir, o)\n}")
	if skipsSync {
		code.WriteString(logFSCode)
	}
	return code.String()
}

// logFSCode is store.LogsWithoutSync, without its switch.
const logFSCode = `
type logFS struct{ vfs.FS }

func (fs logFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := fs.FS.Create(name, c)
	return wrapLog(name, file), err
}

func (fs logFS) ReuseForWrite(old, name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := fs.FS.ReuseForWrite(old, name, c)
	return wrapLog(name, file), err
}

func wrapLog(name string, file vfs.File) vfs.File {
	if file == nil || !strings.HasSuffix(name, ".log") {
		return file
	}
	return logFile{file}
}

type logFile struct{ vfs.File }

func (logFile) Sync() error     { return nil }
func (logFile) SyncData() error { return nil }

// Close syncs a full log, so that a loss of power cannot tear an old one. Benchmarks skip this.
func (f logFile) Close() error { return errors.Join(f.File.SyncData(), f.File.Close()) }
`

func describeWrites(config Config) string {
	switch {
	case config.Synced:
		return "// Write with pebble.Sync, which survives a loss of power."
	case config.Buffered:
		return "// Write with pebble.NoSync (durability `memory`). A crash can lose the last writes."
	}
	return "// Write with pebble.Sync. logFS skips its sync, so a write survives a crash of the\n" +
		"// process, but not a loss of power (durability `os`)."
}
