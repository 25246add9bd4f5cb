package main

import (
	"context"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"ringbench/drivers/pebble/store"
)

// This gives durability `os`; see store.LogsWithoutSync.
const commit = "pebble.Sync with a log whose fsync does nothing"

// Pebble subtracts its memtables from the block cache (`newMemTable` in db.go), which would leave
// nothing of a small one. So the cache has space for two memtables on top of --cache_size, and the
// part of that space which they do not use is reserved.
type blockCache struct {
	*pebble.Cache
	memTableBytes int64
	release       func()
}

// reserveUnused leaves exactly --cache_size for blocks, as long as the memtables stay as they are.
func (c *blockCache) reserveUnused(db *pebble.DB) {
	c.release()
	memTables := db.Metrics().MemTable
	c.release = c.Reserve(int(max(0, c.memTableBytes-int64(memTables.Size+memTables.ZombieSize))))
}

func open(s *settings) (*pebble.DB, *blockCache, error) {
	memTableBytes := 2 * int64(s.writeBufferSize)
	cache := pebble.NewCache(s.cacheSize + memTableBytes)
	defer cache.Unref()
	options := store.NewOptions(s.writeBufferSize, int(s.bloomBits), s.compressionType != "none")
	options.Cache = cache
	options.LBaseMaxBytes = s.levelBaseBytes
	options.FS = &store.LogsWithoutSync{FS: vfs.Default, MustSync: func() bool { return s.sync }}
	db, err := pebble.Open(s.db, options)
	return db, &blockCache{cache, memTableBytes, func() {}}, err
}

// waitUntilIdle waits until no flush or compaction has run for 200 ms, since one may trigger
// another. It returns the length of that idle period.
func waitUntilIdle(db *pebble.DB) time.Duration {
	lastBusy := time.Now()
	for time.Since(lastBusy) < 200*time.Millisecond {
		time.Sleep(20 * time.Millisecond)
		if store.IsBusy(db.Metrics()) {
			lastBusy = time.Now()
		}
	}
	return time.Since(lastBusy)
}

func compact(db *pebble.DB, s *settings) error {
	last := make([]byte, s.keySize)
	for i := range last {
		last[i] = 0xff
	}
	return db.Compact(context.Background(), []byte{}, last, true)
}
