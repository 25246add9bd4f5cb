// The driver of bbolt (docs/reference/drivers.md).

package main

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"

	bolt "go.etcd.io/bbolt"
)

var bucketName = []byte("records")

const addressAdvice = "use less data, raise `ulimit -v`, or use a kernel with 48-bit addresses"

type engine struct {
	Views
	db            *bolt.DB
	config        Config
	options       *bolt.Options
	isBatched     bool
	storeBytesMax int64
	fillFraction  float64
	hasWritten    bool
	// Whether Apply has committed. Unlike hasWritten, it is read without the writer's lock.
	hasCommitted atomic.Bool
}

func open(config Config) (Store, error) {
	if size := config.Integer("pageBytes"); size != 0 && (size < 1024 || size&(size-1) != 0) {
		return nil, fmt.Errorf("%w: pageBytes must be a power of 2 from 1024, or 0", ErrSetting)
	}
	if !config.Boolean("statistics") && !omitsStatistics(config) {
		return nil, fmt.Errorf("%w: statistics=false needs bbolt 1.5 or later", ErrSetting)
	}
	options, storeBytesMax := newOptions(config), config.Integer("storeBytesMax")
	db, err := openMapped(filepath.Join(config.Dir, "store.db"), options, storeBytesMax)
	if errors.Is(err, syscall.ENOMEM) {
		return nil, fmt.Errorf("%w: the process cannot map the store; %s", ErrLimit, addressAdvice)
	} else if err != nil {
		return nil, classify(err)
	}
	db.MaxBatchDelay = readBatchDelay(config)
	e := &engine{db: db, config: config, options: options, isBatched: db.MaxBatchDelay > 0}
	e.Begin = e.beginView
	e.storeBytesMax = min(storeBytesMax, findStoreBytesMax(options.InitialMmapSize))
	e.fillFraction = readFillFraction(config)
	if err := e.createBucket(); err != nil {
		closeMapped(db)
		return nil, classify(err)
	}
	return e, nil
}

// createBucket leaves an existing store unchanged, since a commit without a sync endangers it.
func (e *engine) createBucket() error {
	isMissing := false
	err := e.db.View(func(tx *bolt.Tx) error {
		isMissing = tx.Bucket(bucketName) == nil
		return nil
	})
	if err != nil || !isMissing {
		return err
	}
	return e.db.Update(func(tx *bolt.Tx) error {
		e.hasWritten = true
		_, err := tx.CreateBucket(bucketName)
		return err
	})
}

func classify(err error) error {
	if errors.Is(err, bolt.ErrInvalid) || errors.Is(err, bolt.ErrChecksum) {
		return fmt.Errorf("%w: %w", ErrCorruption, err)
	}
	return err
}

func isPut(write Write) bool { return !write.Delete }

func (e *engine) Apply(writes []Write, sync bool) error {
	commit := e.db.Update
	// Batch waits for other callers, which only pays for single writes. All must sync alike.
	if e.isBatched && len(writes) == 1 && sync == e.config.Synced {
		commit = e.db.Batch
	}
	err := commit(func(tx *bolt.Tx) error {
		if tx.Size() > e.storeBytesMax && slices.ContainsFunc(writes, isPut) {
			return e.refusePut()
		}
		// Only the commit reads this, and it holds the writer's lock as this function does.
		e.db.NoSync, e.hasWritten = !sync, true
		bucket := tx.Bucket(bucketName)
		bucket.FillPercent = e.fillFraction
		for _, write := range writes {
			var err error
			if write.Delete {
				err = bucket.Delete(write.Key)
			} else {
				err = bucket.Put(write.Key, write.Value)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil && !e.hasCommitted.Load() {
		e.hasCommitted.Store(true)
	}
	return classify(err)
}

func (e *engine) refusePut() error {
	if e.storeBytesMax < e.config.Integer("storeBytesMax") {
		return fmt.Errorf("%w: the store has filled its address space; %s", ErrLimit, addressAdvice)
	}
	return fmt.Errorf("%w: the store is full; raise the setting storeBytesMax", ErrLimit)
}

func (e *engine) Sync() error { return e.db.Sync() }

// Close stores the free list. The next Open would otherwise read the whole tree to rebuild it, and
// so also leave no page cold (`loadFreelist` in bbolt's db.go).
func (e *engine) Close() (err error) {
	if e.hasWritten && e.db.NoFreelistSync {
		e.db.NoFreelistSync, e.db.NoSync = false, false
		err = e.db.Update(func(*bolt.Tx) error { return nil })
	}
	return errors.Join(err, closeMapped(e.db))
}

func (e *engine) Stats() (map[string]any, error) {
	stats := map[string]any{"diskBytes": measureDiskBytes(e.config.Dir)}
	if e.hasCommitted.Load() && e.options.NoFreelistSync {
		addMeasure(stats, "syncFreelist=true", "did not store the free list")
	}
	if e.hasCommitted.Load() && e.options.FreelistType == bolt.FreelistMapType {
		addMeasure(stats, "freelist=array", "kept the free list in a hash map")
	}
	// No setting turns this off, since a writer would then wait for a snapshot of its own thread.
	if e.hasCommitted.Load() && e.db.Stats().OpenTxN > 0 {
		addMeasure(stats, "", "mapped the largest size in advance, so that no writer waits for a reader")
	}
	return stats, nil
}

type view struct{ tx *bolt.Tx }

func (e *engine) beginView() (View, error) {
	tx, err := e.db.Begin(false)
	return view{tx}, err
}

func (v view) Close() error { return v.tx.Rollback() }

func (v view) Get(key, into []byte) (int, error) {
	value := v.tx.Bucket(bucketName).Get(key)
	if value == nil {
		return Absent, nil
	}
	return copy(into, value), nil
}

func (v view) Iterate(start []byte, reverse bool) Iterator {
	it := &iterator{cursor: v.tx.Bucket(bucketName).Cursor(), reverse: reverse}
	if start != nil {
		it.key, it.value = it.cursor.Seek(start)
	} else if !reverse {
		it.key, it.value = it.cursor.First()
	}
	if reverse && it.key == nil {
		it.key, it.value = it.cursor.Last()
	} else if reverse && !bytes.Equal(it.key, start) {
		it.Advance()
	}
	return it
}

type iterator struct {
	cursor     *bolt.Cursor
	key, value []byte
	reverse    bool
}

func (it *iterator) Key() []byte            { return it.key }
func (it *iterator) Value() ([]byte, error) { return it.value, nil }
func (it *iterator) Close()                 {}

func (it *iterator) Advance() {
	if it.reverse {
		it.key, it.value = it.cursor.Prev()
	} else {
		it.key, it.value = it.cursor.Next()
	}
}
