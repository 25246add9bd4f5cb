// The description of the driver, and Badger's options for its settings, as a value and as code.
// Files that comments name are those of Badger's module.
//
// The driver does not offer `compact`, since Flatten neither flushes the memtable nor rewrites a
// single level. `detectConflicts` is off, as in Badger's own benchmark. Three to seven memtables
// can exist at once, and each takes 1.3 times its size.

package main

import (
	"cmp"
	"fmt"

	"github.com/dgraph-io/badger/v4"
	badgeroptions "github.com/dgraph-io/badger/v4/options"
)

const sources = "https://github.com/dgraph-io/badger/blob/v4.9.6/"

// This must be the version of go.mod. A build of another one replaces both.
const version = "4.9.6"

// The guaranteed batch fits in a transaction of the smallest memtable, which holds 1,636 writes and
// 157,286 bytes, and counts 12 bytes more for each write (`checkSize` in txn.go).
//
// SyncWrites calls msync (z/mmap_darwin.go in ristretto), but on macOS only F_FULLFSYNC empties the
// cache of the drive (fsync(2)).
const description = `{
  "name": "badger",
  "description": "Badger, the LSM tree of Dgraph with a value log, in Go",
  "version": "` + version + `",
  "runtime": "go",
  "exportExtension": "go",
  "supports": {
    "snapshot": true, "threads": "all", "weakSyncOn": ["darwin"],
    "minKeyBytes": 1, "maxKeyBytes": 65000, "maxValueBytes": 67108864,
    "guaranteedBatchWrites": 1500, "guaranteedBatchBytes": 131072
  },
  "differences": [
    "The driver collects the garbage of the value log every 50 ms; Badger itself never does.",
    "Files of the value log have 64 MiB instead of 1 GiB, so that they can be collected sooner.",
    "Memtables and the block cache are sized from the cache.",
    "Conflicts are not detected, and iterators do not prefetch values."
  ],
  "settings": {
    "memtableBytes": {
      "kind": "integer", "default": 0, "min": 0, "max": 1073741824,
      "defaultText": "an eighth of the cache, or a quarter without compression, at most 64 MiB",
      "rangeNote": "at least 1 MiB is used",
      "meaning": "size of each memtable; a batch can have 15 % of it"
    },
    "compression": {
      "kind": "choice", "values": ["snappy", "zstd", "none"],
      "meaning": "compression of blocks; with none there is no block cache"
    },
    "largeValueBytes": {
      "kind": "integer", "default": 1048576, "min": 16, "max": 1048576,
      "rangeNote": "lowered to what fits in a batch",
      "meaning": "values of at least this size are stored in the value log"
    },
    "valueLogFileBytes": {
      "kind": "integer", "default": 67108864, "min": 1048576, "max": 1073741823,
      "meaning": "size of a file of the value log, and so the limit of a value"
    },
    "collectValueLog": {
      "kind": "boolean", "default": true,
      "meaning": "call RunValueLogGC every 50 ms; Badger itself never does"
    },
    "compactions": {
      "kind": "integer", "default": 4, "min": 2, "max": 64,
      "meaning": "most compactions that run at once"
    },
    "level0Tables": {
      "kind": "integer", "default": 5, "min": 1, "max": 14,
      "meaning": "tables in level 0 that start a compaction, which also finds garbage in the value log"
    },
    "blockBytes": {
      "kind": "integer", "default": 4096, "min": 256, "max": 1048576,
      "meaning": "size of a block of a table, before compression"
    },
    "detectConflicts": {
      "kind": "boolean", "default": false,
      "meaning": "track the keys of transactions, which only those that read and write need"
    },
    "verifyChecksums": {
      "kind": "boolean", "default": false,
      "meaning": "verify each block and each value of the value log when it is read"
    }
  },
  "profiles": [
    {
      "name": "value-log",
      "settings": {"largeValueBytes": 1024, "level0Tables": 1},
      "valueBytesMin": 1024,
      "why": "compactions do not rewrite large values, but their garbage stays longer",
      "source": "` + sources + `badger/cmd/write_bench.go, except that garbage is found sooner"
    },
    {
      "name": "no-compression", "settings": {"compression": "none"},
      "why": "reads use the mapped tables without a cache, but compressible data takes more disk space",
      "source": "WithBlockCacheSize in ` + sources + `options.go"
    },
    {
      "name": "large-memtables", "settings": {"memtableBytes": {"cacheFraction": 0.2}},
      "helps": "writes",
      "why": "writes cause fewer flushes and compactions, but less of the cache is left for reads",
      "source": "ringbench's own size; the default in ` + sources + `options.go is 64 MiB"
    },
    {
      "name": "small-memtables", "settings": {"memtableBytes": {"cacheFraction": 0.03125}},
      "helps": "reads",
      "why": "more of the cache is left for reads, but batches are smaller and compactions more frequent",
      "source": "ringbench's own size; ` + sources + `docs/quickstart.md#memory-usage"
    }
  ]
}`

const (
	memtableBytesMin = 1 << 20
	// Apart from the memtables that wait, one is being written and one is being flushed.
	busyMemtables = 2
	// A transaction must hold the longest key, Badger's own record, and any value of the tree.
	reservedBatchBytes = 65000 + 128
)

var compressions = map[string]badgeroptions.CompressionType{
	"snappy": badgeroptions.Snappy, "zstd": badgeroptions.ZSTD, "none": badgeroptions.None,
}

// newOptions returns Badger's defaults, with memtables and a block cache that share the budget.
// Indexes and filters stay in the mapped tables, as WithIndexCacheSize advises without encryption.
func newOptions(config Config) (badger.Options, error) {
	o := badger.DefaultOptions(config.Dir).WithLogger(nil).WithSyncWrites(config.Synced)
	o.Compression = compressions[config.Settings["compression"]]
	budgetBytes := config.CacheBytes / 2
	if o.Compression == badgeroptions.None {
		budgetBytes = config.CacheBytes
	}
	wanted := cmp.Or(config.Integer("memtableBytes"), min(budgetBytes/4, o.MemTableSize))
	o.MemTableSize = max(wanted, memtableBytesMin)
	// A memtable has space for one more batch and its nodes (`arenaSize` in db.go).
	batchBytes := o.MemTableSize * 15 / 100
	arenaBytes := o.MemTableSize + 2*batchBytes
	o.NumMemtables = min(max(int(budgetBytes/arenaBytes)-busyMemtables, 1), o.NumMemtables)
	memtablesBytes := int64(o.NumMemtables+busyMemtables) * arenaBytes
	if memtablesBytes > config.CacheBytes && o.MemTableSize > memtableBytesMin {
		const problem = "%w: memtables of %d MiB take up to %d MiB, but the cache has %d MiB; " +
			"lower memtableBytes or raise --cache"
		return o, fmt.Errorf(
			problem, ErrSetting, o.MemTableSize>>20, memtablesBytes>>20, config.CacheBytes>>20,
		)
	}
	// Compressed blocks require a cache, and others are read faster without (WithBlockCacheSize).
	o.BlockCacheSize = max(config.CacheBytes-memtablesBytes, config.CacheBytes/16, 1)
	if o.Compression == badgeroptions.None {
		o.BlockCacheSize = 0
	}
	o.ValueThreshold = min(config.Integer("largeValueBytes"), batchBytes-reservedBatchBytes)
	o.ValueLogFileSize = config.Integer("valueLogFileBytes")
	o.NumCompactors = int(config.Integer("compactions"))
	o.NumLevelZeroTables = int(config.Integer("level0Tables"))
	o.BlockSize = int(config.Integer("blockBytes"))
	o.DetectConflicts = config.Boolean("detectConflicts")
	if config.Boolean("verifyChecksums") {
		o.ChecksumVerificationMode, o.VerifyValueChecksum = badgeroptions.OnBlockRead, true
	}
	return o, nil
}

// Export returns a file of Go that opens a store with the same options.
func (e *engine) Export() string {
	names := map[string]string{"snappy": "Snappy", "zstd": "ZSTD", "none": "None"}
	return renderCode(exportTemplate, map[string]any{
		"Version": version, "Options": e.options, "Ratio": discardRatio,
		"Compression": names[e.config.Settings["compression"]],
		"PeriodMs":    collectionPeriod.Milliseconds(),
		"Collects":    e.config.Boolean("collectValueLog"),
	})
}

const exportTemplate = `package store

import (
{{- if .Collects}}
	"time"
{{end}}
	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
)

{{if .Collects -}}
// Open opens a store of Badger {{.Version}}, and collects the garbage of its value log until it is
// closed. Write with DB.Update, and iterate without PrefetchValues.
//
// If a collection moves a value during a get, Item.Value yields no bytes and no error, although
// Item.ValueSize is above 0. Repeat that get while an iterator is open, which keeps the files.
{{- else -}}
// Open opens a store of Badger {{.Version}}, whose value log keeps its garbage.
// Write with DB.Update, and iterate without PrefetchValues.
{{- end}}
func Open(dir string) (*badger.DB, error) {
	o := badger.DefaultOptions(dir).WithLoggingLevel(badger.WARNING)
{{- with .Options}}
{{- if not .SyncWrites}}
	// A write survives a crash of the process, but not a loss of power (durability os).
{{- end}}
	o.SyncWrites = {{.SyncWrites}}
	o.MemTableSize = {{.MemTableSize}}
	o.NumMemtables = {{.NumMemtables}}
	o.BlockCacheSize = {{.BlockCacheSize}}
	o.BlockSize = {{.BlockSize}}
	o.Compression = options.{{$.Compression}}
	o.NumCompactors = {{.NumCompactors}}
	o.NumLevelZeroTables = {{.NumLevelZeroTables}}
	o.ValueThreshold = {{.ValueThreshold}}
	o.ValueLogFileSize = {{.ValueLogFileSize}}
{{- if not .DetectConflicts}}
	// Set this to true if a transaction writes what it has computed from its reads.
{{- end}}
	o.DetectConflicts = {{.DetectConflicts}}
{{- if .VerifyValueChecksum}}
	o.ChecksumVerificationMode, o.VerifyValueChecksum = options.OnBlockRead, true
{{- end}}
{{- end}}
{{- if .Collects}}
	db, err := badger.Open(o)
	if err != nil {
		return nil, err
	}
	go func() {
		for !db.IsClosed() {
			// A benchmark must pay for its garbage soon. A service can wait minutes instead.
			if err := db.RunValueLogGC({{.Ratio}}); err != nil {
				if err != badger.ErrNoRewrite && !db.IsClosed() {
					o.Logger.Errorf("value log: %v", err)
				}
				time.Sleep({{.PeriodMs}} * time.Millisecond)
			}
		}
	}()
	return db, nil
{{- else}}
	return badger.Open(o)
{{- end}}
}
`
