// Package store configures Pebble, for the driver and for its rival (bench/addons/rivals/).
package store

import (
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// NewOptions returns Pebble's defaults with the newest format, a Bloom filter unless `bloomBits`
// is 0, and Snappy unless `isCompressed` is false.
func NewOptions(memTableBytes uint64, bloomBits int, isCompressed bool) *pebble.Options {
	options := &pebble.Options{
		MemTableSize:       memTableBytes,
		FormatMajorVersion: pebble.FormatNewest,
		Logger:             silentLogger{},
	}
	profile := sstable.NoCompression
	if isCompressed {
		profile = sstable.SnappyCompression
	}
	for i := range options.Levels {
		options.Levels[i].Compression = func() *sstable.CompressionProfile { return profile }
		if bloomBits >= 1 {
			options.Levels[i].FilterPolicy = bloom.FilterPolicy(bloomBits)
		}
	}
	return options
}

type silentLogger struct{}

func (silentLogger) Infof(string, ...any)  {}
func (silentLogger) Errorf(string, ...any) {}
func (silentLogger) Fatalf(format string, args ...any) {
	pebble.DefaultLogger.Fatalf(format, args...)
}

// IsBusy reports whether a flush or compaction is running or due. EstimatedDebt cannot tell: it
// counts files in level 0 even if they are too few to be compacted.
func IsBusy(metrics *pebble.Metrics) bool {
	// The last level can have a score too, but is never compacted for it (compaction_picker.go).
	for _, level := range metrics.Levels[:len(metrics.Levels)-1] {
		if level.Score > 0 {
			return true
		}
	}
	return metrics.Compact.NumInProgress > 0 || metrics.Flush.NumInProgress > 0
}

// LogsWithoutSync syncs the write-ahead logs only while MustSync returns true.
//
// With pebble.NoSync a write returns before another goroutine has handed it to the kernel. With
// pebble.Sync it waits for write(2) and the following fsync. Making the log's fsync a no-op
// therefore gives ringbench's durability level `os`: the data is in the kernel, but not synced.
type LogsWithoutSync struct {
	vfs.FS
	MustSync func() bool
}

func (fs *LogsWithoutSync) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := fs.FS.Create(path, category)
	return fs.wrap(path, file), err
}

func (fs *LogsWithoutSync) ReuseForWrite(
	old, path string, category vfs.DiskWriteCategory,
) (vfs.File, error) {
	file, err := fs.FS.ReuseForWrite(old, path, category)
	return fs.wrap(path, file), err
}

// IsLog reports whether the file is a write-ahead log.
func IsLog(path string) bool { return filepath.Ext(path) == ".log" }

func (fs *LogsWithoutSync) wrap(path string, file vfs.File) vfs.File {
	if file == nil || !IsLog(path) {
		return file
	}
	return logFile{file, fs}
}

type logFile struct {
	vfs.File
	fs *LogsWithoutSync
}

func (file logFile) Sync() error { return file.SyncData() }

func (file logFile) SyncData() error {
	if file.fs.MustSync() {
		return file.File.SyncData()
	}
	return nil
}
