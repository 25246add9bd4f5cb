// The description of the driver, and bbolt's options for its settings, as a value and as code.
//
// The driver does not offer `compact`, since bbolt compacts only into another file.

package main

import (
	"reflect"
	"time"

	bolt "go.etcd.io/bbolt"
)

const sources = "https://github.com/etcd-io/bbolt/blob/v1.5.1/"

// This must be the version of go.mod. A build of another one replaces both.
const version = "1.5.1"

// A commit without a sync can destroy the file in a loss of power (`NoSync` in bbolt's db.go).
const description = `{
  "name": "bbolt",
  "description": "bbolt, the copy-on-write B+tree of etcd, in Go",
  "version": "` + version + `",
  "runtime": "go",
  "exportExtension": "go",
  "supports": {
    "osOnceFlushed": "group", "snapshot": true, "threads": "all",
    "minKeyBytes": 1, "maxKeyBytes": 32768, "maxValueBytes": 67108864
  },
  "differences": [
    "The list of free pages is a hash map, and is written on close instead of in each commit.",
    "Benchmarks at durability os set NoGrowSync, which bbolt calls unsafe on ext4.",
    "The map has its final size from the start, so a writer never waits for readers."
  ],
  "settings": {
    "batchDelayMicros": {
      "kind": "integer", "default": 0, "min": 0, "max": 1000000,
      "meaning": "how long DB.Batch gathers single writes for one commit, or 0 for DB.Update"
    },
    "freelist": {
      "kind": "choice", "values": ["hashmap", "array"],
      "meaning": "structure of the list of free pages"
    },
    "syncFreelist": {
      "kind": "boolean", "default": false,
      "meaning": "write the list of free pages in each commit, and not only on close"
    },
    "statistics": {
      "kind": "boolean", "default": true,
      "meaning": "keep bbolt's counters, which only release 1.5 and later can omit"
    },
    "fillPercent": {
      "kind": "integer", "default": 50, "min": 10, "max": 100,
      "meaning": "how full a page remains when it is split"
    },
    "pageBytes": {
      "kind": "integer", "default": 0, "min": 0, "max": 65536,
      "defaultText": "that of the system", "rangeNote": "a power of 2 from 1024",
      "meaning": "size of the pages of a new store"
    },
    "storeBytesMax": {
      "kind": "integer", "default": 1099511627776, "min": 67108864, "max": 70368744177664,
      "rangeNote": "lowered if the process has too little address space",
      "meaning": "size of the store at which puts fail; this much address space is mapped"
    }
  },
  "profiles": [
    {
      "name": "batch", "settings": {"batchDelayMicros": 10000},
      "helps": "writes",
      "why": "concurrent writers share a commit, but each waits up to 10 ms for the others",
      "source": "` + sources + `README.md#batch-read-write-transactions"
    },
    {
      "name": "short-batch", "settings": {"batchDelayMicros": 500},
      "helps": "writes",
      "why": "concurrent writers share a commit, but each waits for the others",
      "source": "ringbench's own delay, for fewer clients than the default of DB.Batch suits"
    },
    {
      "name": "no-statistics", "settings": {"statistics": false},
      "helps": "reads",
      "why": "concurrent readers take one lock less, but DB.Stats is empty",
      "source": "NoStatistics in ` + sources + `db.go"
    },
    {
      "name": "append", "settings": {"fillPercent": 90},
      "why": "keys that are written in order take fewer pages, but random ones take more",
      "source": "FillPercent in ` + sources + `bucket.go"
    },
    {
      "name": "sync-freelist", "settings": {"syncFreelist": true},
      "why": "opening the store after a crash need not read all of it, but each commit writes more pages",
      "source": "the default of NoFreelistSync in ` + sources + `db.go"
    }
  ]
}`

func readFillFraction(config Config) float64 { return float64(config.Integer("fillPercent")) / 100 }

func omitsStatistics(config Config) bool {
	_, hasField := reflect.TypeFor[bolt.Options]().FieldByName("NoStatistics")
	return hasField && !config.Boolean("statistics")
}

func readBatchDelay(config Config) time.Duration {
	return time.Duration(config.Integer("batchDelayMicros")) * time.Microsecond
}

// newOptions follows the comments of `Options` in bbolt's db.go, which recommend the hash map and
// no stored free list for speed. etcd, for which bbolt is maintained, does not store
// the list either (server/storage/backend/config_linux.go). While a reader is open, a stored list
// makes the file grow with the square of the commits, since it includes its own former pages.
func newOptions(config Config) *bolt.Options {
	options := &bolt.Options{
		FreelistType:   bolt.FreelistType(config.Settings["freelist"]),
		NoFreelistSync: !config.Boolean("syncFreelist"),
		PageSize:       int(config.Integer("pageBytes")),
	}
	// bbolt syncs its file whenever it grows, even with NoSync, so etcd sets both options together
	// (server/storage/backend/backend.go). db.go calls this one unsafe on ext4. It is therefore
	// only for stores that a loss of power may destroy, and the export omits it.
	options.NoGrowSync = config.Scratch && !config.Synced
	if omitsStatistics(config) {
		// Releases before 1.5 lack the field.
		reflect.ValueOf(options).Elem().FieldByName("NoStatistics").SetBool(true)
	}
	return options
}

// Export returns a file of Go that opens a store with the same options.
func (e *engine) Export() string {
	return renderCode(exportTemplate, map[string]any{
		"Version": version, "Options": e.options, "Synced": e.config.Synced,
		"DelayMicros": e.config.Integer("batchDelayMicros"), "Fill": e.fillFraction,
		"NoStatistics": omitsStatistics(e.config),
	})
}

const exportTemplate = `package store

import (
	"errors"
{{- if .DelayMicros}}
	"time"
{{- end}}

	bolt "go.etcd.io/bbolt"
)

// FillPercent is for the field of that name, which a bucket has only within one transaction.
const FillPercent = {{.Fill}}

// Close stores the list of free pages, so that the next Open need not rebuild it.
func Close(db *bolt.DB) error {
	db.NoFreelistSync, db.NoSync = false, false
	return errors.Join(db.Update(func(*bolt.Tx) error { return nil }), db.Close())
}

// Open opens a store of bbolt {{.Version}}.
//
{{- if .DelayMicros}}
// Make single writes with DB.Batch, and batches with DB.Update.
{{- else}}
// Write with DB.Update.
{{- end}}
{{- if not .Synced}}
// Commits are not synced (durability os). They survive a crash of the process, but a loss of power
// can destroy the whole file.
{{- end}}
func Open(path string) (*bolt.DB, error) {
	// Up to this size, a writer need not remap the file, for which it would wait for all readers.
	// On Windows and on 32-bit systems, use the size that you expect instead.
	o := &bolt.Options{InitialMmapSize: {{.Options.InitialMmapSize}}}
	o.FreelistType = {{printf "%q" .Options.FreelistType}}
	o.NoFreelistSync = {{.Options.NoFreelistSync}}
{{- if .NoStatistics}}
	o.NoStatistics = true
{{- end}}
{{- if .Options.PageSize}}
	o.PageSize = {{.Options.PageSize}}
{{- end}}
{{- if not .Synced}}
	o.NoSync = true
{{- end}}
{{- if .DelayMicros}}
	db, err := bolt.Open(path, 0o600, o)
	if err == nil {
		db.MaxBatchDelay = {{.DelayMicros}} * time.Microsecond
	}
	return db, err
{{- else}}
	return bolt.Open(path, 0o600, o)
{{- end}}
}
`
