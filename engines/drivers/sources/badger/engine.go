// The driver of Badger (docs/reference/drivers.md). Files that comments name are those of
// Badger's module.

package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/dgraph-io/badger/v4"
)

type engine struct {
	Views
	db        *badger.DB
	config    Config
	options   badger.Options
	collector *collector
}

func open(config Config) (Store, error) {
	options, err := newOptions(config)
	if err != nil {
		return nil, err
	}
	err = recoverLogs(options)
	var db *badger.DB
	if err == nil {
		db, err = badger.Open(options)
	}
	if err != nil {
		return nil, classifyOpenError(err)
	}
	e := &engine{db: db, config: config, options: options}
	e.collector = startCollector(db, config.Boolean("collectValueLog"))
	e.Begin = func() (View, error) { return view{db.NewTransaction(false)}, nil }
	return e, nil
}

// classifyOpenError takes every error for damage but those of the system. Badger has no type for
// damage, and keeps only the text of most causes (`Wrapf` in y/error.go).
func classifyOpenError(err error) error {
	for _, errno := range []syscall.Errno{
		syscall.ENOSPC, syscall.EDQUOT, syscall.EIO, syscall.EACCES, syscall.EROFS, syscall.EMFILE,
		syscall.ENOMEM,
	} {
		if strings.Contains(err.Error(), errno.Error()) {
			return err
		}
	}
	return fmt.Errorf("%w: %w", ErrCorruption, err)
}

// listLogs lists the logs of the memtables, or the files of the value log.
func listLogs(dir string, extensions ...string) (logs []fs.FileInfo) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if !slices.Contains(extensions, filepath.Ext(entry.Name())) {
			continue
		}
		// A flush may have removed the file meanwhile.
		if info, err := entry.Info(); err == nil {
			logs = append(logs, info)
		}
	}
	return logs
}

// recoverLogs handles two remains of a crash with which Open would fail.
func recoverLogs(options badger.Options) error {
	writtenWith := options
	for _, log := range listLogs(options.Dir, ".mem", ".vlog") {
		// A log is empty for a moment when it is created and when it is deleted. Open then returns
		// the error "Create a new file" (`openMemTables` in memtable.go).
		if log.Size() == 0 {
			if err := os.Remove(filepath.Join(options.Dir, log.Name())); err != nil {
				return err
			}
		} else if filepath.Ext(log.Name()) == ".mem" {
			writtenWith.MemTableSize = max(writtenWith.MemTableSize, log.Size()/2)
		}
	}
	if writtenWith.MemTableSize == options.MemTableSize {
		return nil
	}
	// Badger ends the process if a log does not fit in a memtable (skl/arena.go). Close flushes it.
	db, err := badger.Open(writtenWith)
	if err != nil {
		return err
	}
	return db.Close()
}

func (e *engine) Close() error { return errors.Join(e.collector.stop(), e.db.Close()) }

func (e *engine) Apply(writes []Write, sync bool) error {
	if err := e.collector.check(); err != nil {
		return err
	}
	err := e.db.Update(func(txn *badger.Txn) (err error) {
		for _, write := range writes {
			if write.Delete {
				err = txn.Delete(write.Key)
			} else {
				err = txn.Set(write.Key, write.Value)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	countCommit(writes, &e.options)
	switch {
	case errors.Is(err, badger.ErrTxnTooBig):
		return e.refuseBatch()
	case errors.Is(err, badger.ErrInvalidKey):
		return fmt.Errorf("%w: Badger reserves the keys that begin with !badger!", ErrLimit)
	case err == nil && sync && !e.options.SyncWrites:
		return e.Sync()
	}
	return err
}

func (e *engine) refuseBatch() error {
	const problem = "%w: a transaction holds 15 %% of a memtable, here %d KiB and %d writes; " +
		"raise --cache or the setting memtableBytes"
	// Badger adds a record of its own, and needs a count below its limit (txn.go).
	return fmt.Errorf(problem, ErrLimit, e.db.MaxBatchSize()>>10, e.db.MaxBatchCount()-2)
}

// Sync also syncs the logs of full memtables and the folder, which DB.Sync omits.
func (e *engine) Sync() error {
	defer countMappedWrites()
	if err := e.db.Sync(); err != nil {
		return err
	}
	for _, log := range listLogs(e.config.Dir, ".mem") {
		err := syncPath(filepath.Join(e.config.Dir, log.Name()))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return syncPath(e.config.Dir)
}

func (e *engine) Stats() (map[string]any, error) {
	countMappedWrites()
	var levels []map[string]int64
	// Every memtable but the newest waits for its flush.
	debt := int64(max(len(listLogs(e.config.Dir, ".mem"))-1, 0)) * e.options.MemTableSize
	for _, level := range e.db.Levels() {
		levels = append(levels, map[string]int64{"files": int64(level.NumTables), "bytes": level.Size})
		if level.Score >= 1 && level.Level == 0 {
			debt += level.Size
		} else if level.Score >= 1 {
			debt += max(level.Size-level.TargetSize, 1)
		}
	}
	// The scores omit the tables that are being compacted. This counter is that of the process.
	debt += readCounter("compaction_current_num_lsm") * e.options.BaseTableSize
	if e.collector.isRewriting() {
		debt += e.options.ValueLogFileSize
	}
	stats := map[string]any{
		"levels": levels, "compactionDebtBytes": debt, "diskBytes": measureDiskBytes(e.config.Dir),
	}
	if cache := e.db.BlockCacheMetrics(); cache != nil {
		stats["cacheHits"], stats["cacheMisses"] = cache.Hits(), cache.Misses()
	}
	if e.collector.hasRewritten.Load() {
		addMeasure(stats, "collectValueLog=false", "collected the garbage of the value log")
		// Badger never collects the newest file (`pickLog` in value.go), so the size matters too.
		if own := badger.DefaultOptions("").ValueLogFileSize; e.options.ValueLogFileSize < own {
			setting := fmt.Sprintf("valueLogFileBytes=%d", own)
			addMeasure(stats, setting, "split the value log into smaller files")
		}
	}
	return stats, nil
}

type view struct{ txn *badger.Txn }

func (v view) Close() error {
	v.txn.Discard()
	return nil
}

func (v view) Get(key, into []byte) (int, error) {
	item, err := v.txn.Get(key)
	if err == badger.ErrKeyNotFound {
		return Absent, nil
	} else if err != nil {
		return 0, err
	}
	return v.readValue(item, into)
}

// readValue also finds a value that the collector has moved since the item was looked up. Badger
// keeps a collected file for open iterators, but not for gets (`rewrite` in value.go).
func (v view) readValue(item *badger.Item, into []byte) (int, error) {
	length, err := copyValue(item, into)
	if !errors.Is(err, ErrCorruption) {
		return length, err
	}
	// While this iterator is open, no file is deleted, so a second failure is damage. Opening one
	// for every get would be slow.
	guard := v.txn.NewKeyIterator(item.Key(), badger.IteratorOptions{})
	defer guard.Close()
	moved, err := v.txn.Get(item.Key())
	if err != nil {
		return 0, err
	}
	return copyValue(moved, into)
}

func copyValue(item *badger.Item, into []byte) (length int, err error) {
	err = item.Value(func(value []byte) error {
		length = copy(into, value)
		return nil
	})
	return length, cmp.Or(err, checkValue(item, length))
}

// checkValue finds a failed read of the value log, for which Badger returns an empty value and no
// error (`yieldItemValue` in iterator.go).
func checkValue(item *badger.Item, length int) error {
	if length == 0 && item.ValueSize() > 0 {
		return fmt.Errorf("%w: a value cannot be read from the value log", ErrCorruption)
	}
	return nil
}

func (v view) Iterate(start []byte, reverse bool) Iterator {
	// Prefetching starts a goroutine for each of the next 100 records, also for values that are in
	// the tree and for records after the end of a short scan (`fill` in iterator.go).
	records := v.txn.NewIterator(badger.IteratorOptions{Reverse: reverse})
	records.Seek(start)
	return &iterator{records: records}
}

type iterator struct {
	records *badger.Iterator
	value   []byte
}

func (it *iterator) Advance() { it.records.Next() }
func (it *iterator) Close()   { it.records.Close() }

func (it *iterator) Key() []byte {
	if !it.records.Valid() {
		return nil
	}
	return it.records.Item().Key()
}

func (it *iterator) Value() (_ []byte, err error) {
	item := it.records.Item()
	it.value, err = item.ValueCopy(it.value)
	return it.value, cmp.Or(err, checkValue(item, len(it.value)))
}
