package main

import (
	"context"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// With pebble.NoSync a write returns before another goroutine has handed it to the kernel. With
// pebble.Sync it waits for write(2) and the following fsync. Making the log's fsync a no-op
// therefore gives ringbench's durability level `os`: the data is in the kernel, but not synced.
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
	options := &pebble.Options{
		Cache:              cache,
		MemTableSize:       s.writeBufferSize,
		LBaseMaxBytes:      s.levelBaseBytes,
		FormatMajorVersion: pebble.FormatNewest,
		FS:                 logsWithoutSync{vfs.Default, s},
		Logger:             silentLogger{},
	}
	profile := sstable.SnappyCompression
	if s.compressionType == "none" {
		profile = sstable.NoCompression
	}
	for i := range options.Levels {
		options.Levels[i].Compression = func() *sstable.CompressionProfile { return profile }
		if s.bloomBits >= 1 {
			options.Levels[i].FilterPolicy = bloom.FilterPolicy(int(s.bloomBits))
		}
	}
	db, err := pebble.Open(s.db, options)
	return db, &blockCache{cache, memTableBytes, func() {}}, err
}

// waitUntilIdle waits until no flush or compaction has run for 200 ms, since one may trigger
// another. It returns the length of that idle period.
func waitUntilIdle(db *pebble.DB) time.Duration {
	lastBusy := time.Now()
	for time.Since(lastBusy) < 200*time.Millisecond {
		time.Sleep(20 * time.Millisecond)
		metrics := db.Metrics()
		if metrics.Compact.NumInProgress > 0 || metrics.Flush.NumInProgress > 0 {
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

type silentLogger struct{}

func (silentLogger) Infof(string, ...any)  {}
func (silentLogger) Errorf(string, ...any) {}
func (silentLogger) Fatalf(format string, args ...any) {
	pebble.DefaultLogger.Fatalf(format, args...)
}

// logsWithoutSync syncs the write-ahead logs only while settings.sync is true.
type logsWithoutSync struct {
	vfs.FS
	settings *settings
}

func (fs logsWithoutSync) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := fs.FS.Create(path, category)
	return fs.wrap(path, file), err
}

func (fs logsWithoutSync) ReuseForWrite(
	old, path string, category vfs.DiskWriteCategory,
) (vfs.File, error) {
	file, err := fs.FS.ReuseForWrite(old, path, category)
	return fs.wrap(path, file), err
}

func (fs logsWithoutSync) wrap(path string, file vfs.File) vfs.File {
	if file == nil || filepath.Ext(path) != ".log" {
		return file
	}
	return logFile{file, fs.settings}
}

type logFile struct {
	vfs.File
	settings *settings
}

func (file logFile) Sync() error { return file.SyncData() }

func (file logFile) SyncData() error {
	if file.settings.sync {
		return file.File.SyncData()
	}
	return nil
}
