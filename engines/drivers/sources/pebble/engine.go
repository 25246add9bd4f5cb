// The driver of Pebble (docs/reference/drivers.md).

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"
	"ringbench/drivers/pebble/store"
)

type engine struct {
	db     *pebble.DB
	config Config
	guard  *guard
	frozen frozenStore
	directWrites
	// The number of calls that wait for a real sync of the log, and of forced calls of Compact.
	syncers, compacters         atomic.Int32
	stalls, stallNs, stallStart atomic.Int64
	isRewritingBlobs            atomic.Bool
	hasForcedRewrite            atomic.Bool
	rewrittenBlobBytes          atomic.Uint64
}

func open(config Config) (Store, error) {
	e := &engine{config: config, guard: newGuard(config.Synced || !config.Scratch)}
	options := newOptions(config)
	e.addHooks(options)
	// Without its marker file, Pebble would create a new store and delete the old one's files.
	names, err := vfs.Default.List(config.Dir)
	if err != nil {
		return nil, err
	}
	options.ErrorIfNotExists = slices.ContainsFunc(names, func(name string) bool {
		return store.IsLog(name) || strings.HasSuffix(name, ".sst")
	})
	err = e.guard.run(func() (err error) {
		e.db, err = pebble.Open(config.Dir, options)
		isHole := errors.Is(err, record.ErrInvalidChunk) || errors.Is(err, record.ErrZeroedChunk)
		if isHole && !config.StrictRecovery && !config.Synced && cutNewestLog(config.Dir) {
			e.db, err = pebble.Open(config.Dir, options)
		}
		if err == nil {
			setBlobClock(e.db, e.readBlobClock)
		}
		return err
	})
	if err == nil {
		return e, nil
	}
	e.guard.release()
	if errors.Is(err, pebble.ErrDBDoesNotExist) {
		err = errors.New("the file marker.manifest.* is missing")
	}
	// Pebble does not mark all damage as such, for example a table of the wrong size.
	if !errors.Is(err, ErrCorruption) && !errors.As(err, new(syscall.Errno)) {
		err = fmt.Errorf("%w: %w", ErrCorruption, err)
	}
	return nil, err
}

// readBlobClock makes every blob file look old enough to be rewritten while Compact runs.
func (e *engine) readBlobClock() time.Time {
	if e.compacters.Load() > 0 {
		return time.Now().Add(rewriteAgeMin)
	}
	return time.Now()
}

// addHooks adds the options that only the driver needs.
func (e *engine) addHooks(options *pebble.Options) {
	getPolicy := options.Experimental.ValueSeparationPolicy
	options.Experimental.ValueSeparationPolicy = func() pebble.ValueSeparationPolicy {
		policy := getPolicy()
		if e.compacters.Load() > 0 {
			policy.TargetGarbageRatio = 0
		}
		return policy
	}
	mustSync := func() bool { return e.syncers.Load() > 0 }
	options.FS = &store.LogsWithoutSync{FS: e.guard, MustSync: mustSync}
	options.Logger = e.guard
	opened := time.Now()
	options.EventListener = &pebble.EventListener{
		BackgroundError: e.guard.onBackgroundError,
		// The default ends the process. The read that found the damage returns an error anyway.
		DataCorruption: func(pebble.DataCorruptionInfo) {},
		WriteStallBegin: func(pebble.WriteStallBeginInfo) {
			e.stalls.Add(1)
			e.stallStart.Store(int64(time.Since(opened)))
		},
		WriteStallEnd: func() { e.stallNs.Add(int64(time.Since(opened)) - e.stallStart.Load()) },
		// Pebble rewrites one file at a time.
		BlobFileRewriteBegin: func(pebble.BlobFileRewriteInfo) { e.isRewritingBlobs.Store(true) },
		// Pebble's metrics omit these bytes, and BackgroundError these errors (blob_rewrite.go).
		BlobFileRewriteEnd: func(info pebble.BlobFileRewriteInfo) {
			e.isRewritingBlobs.Store(false)
			e.rewrittenBlobBytes.Add(info.Output.Size)
			if info.Err == nil && e.compacters.Load() > 0 {
				e.hasForcedRewrite.Store(true)
			}
			if info.Err != nil && !errors.Is(info.Err, pebble.ErrCancelledCompaction) {
				e.guard.onBackgroundError(info.Err)
			}
		},
	}
}

// cutNewestLog truncates the newest log at a hole, and reports whether it had one. A loss of power
// leaves holes in what was not synced. Pebble takes them for damage (`readAheadForCorruption` in
// record/record.go), because it believes in the syncs that LogsWithoutSync has dropped.
func cutNewestLog(dir string) bool {
	logs, err := wal.Scan(wal.Dir{FS: vfs.Default, Dirname: dir})
	if err != nil || len(logs) == 0 {
		return false
	}
	reader := logs[len(logs)-1].OpenForRead()
	defer reader.Close()
	for {
		_, offset, err := reader.NextRecord()
		if errors.Is(err, record.ErrInvalidChunk) || errors.Is(err, record.ErrZeroedChunk) {
			return os.Truncate(offset.PhysicalFile, offset.Physical) == nil
		} else if err != nil {
			return false
		}
	}
}

func (e *engine) Close() error {
	if frozen := e.frozen.engine; frozen != nil {
		// It has written nothing, and the error below is that of the halt.
		frozen.Close()
	}
	// Pebble syncs its log when it closes it.
	e.syncers.Add(1)
	err := e.guard.run(e.db.Close)
	e.guard.release()
	return err
}

func (e *engine) Get(key, into []byte) (int, error) {
	e, err := e.findReadable()
	if err != nil {
		return 0, err
	}
	return e.get(e.db, key, into)
}

func (e *engine) Scan(bounds Range) (Cursor, error) {
	e, err := e.findReadable()
	if err != nil {
		return nil, err
	}
	return e.scan(e.db, bounds)
}

func (e *engine) get(state pebble.Reader, key, into []byte) (int, error) {
	if err := e.guard.check(); err != nil {
		return 0, err
	}
	value, closer, err := state.Get(key)
	if err == pebble.ErrNotFound {
		return Absent, nil
	} else if err != nil {
		return 0, classify(err)
	}
	length := copy(into, value)
	return length, classify(closer.Close())
}

func (e *engine) scan(state pebble.Reader, bounds Range) (Cursor, error) {
	if err := e.guard.check(); err != nil {
		return nil, err
	}
	// Pebble copies the bounds.
	options := pebble.IterOptions{LowerBound: bounds.Lower, UpperBound: bounds.Upper}
	records, err := state.NewIter(&options)
	return &cursor{records, e.guard, bounds.Reverse, bounds.KeysOnly, false}, classify(err)
}

type cursor struct {
	records                    *pebble.Iterator
	guard                      *guard
	reverse, keysOnly, started bool
}

func (c *cursor) Next() (key, value []byte, err error) {
	if err := c.guard.check(); err != nil {
		return nil, nil, err
	}
	var valid bool
	switch {
	case !c.started && c.reverse:
		valid = c.records.Last()
	case !c.started:
		valid = c.records.First()
	case c.reverse:
		valid = c.records.Valid() && c.records.Prev()
	default:
		valid = c.records.Valid() && c.records.Next()
	}
	c.started = true
	if !valid {
		return nil, nil, cmp.Or(classify(c.records.Error()), io.EOF)
	}
	if !c.keysOnly {
		value, err = c.records.ValueAndErr()
	}
	return c.records.Key(), value, classify(err)
}

func (c *cursor) Close() error { return c.guard.closeReader(c.records) }

// closeReader leaves a halted store alone, since a blocked goroutine may hold its mutex.
func (g *guard) closeReader(reader io.Closer) error {
	if g.check() != nil {
		return nil
	}
	return classify(reader.Close())
}

type snapshot struct {
	engine *engine
	state  *pebble.Snapshot
}

func (e *engine) Snapshot() (Reader, error) {
	e, err := e.findReadable()
	if err == nil {
		err = e.guard.check()
	}
	if err != nil {
		return nil, err
	}
	return &snapshot{e, e.db.NewSnapshot()}, nil
}

func (s *snapshot) Get(key, into []byte) (int, error) { return s.engine.get(s.state, key, into) }
func (s *snapshot) Scan(bounds Range) (Cursor, error) { return s.engine.scan(s.state, bounds) }
func (s *snapshot) Close() error                      { return s.engine.guard.closeReader(s.state) }

func (e *engine) Compact() error {
	afterAllKeys := bytes.Repeat([]byte{0xff}, 1<<16)
	isForced := e.config.Boolean("forceCompact")
	if isForced {
		e.compacters.Add(1)
		defer e.compacters.Add(-1)
	}
	return e.runBesideWrites(func() error {
		err := e.db.Compact(context.Background(), []byte{}, afterAllKeys, true)
		if err != nil || !isForced || !hasInternals || countGarbageBytes(e.db.Metrics()) == 0 {
			return err
		}
		// Pebble looks for work after a flush, but not after a Compact that found nothing to do.
		if err = e.db.Flush(); err == nil {
			e.awaitBlobRewrites()
		}
		return err
	})
}

// awaitBlobRewrites waits for the background work that frees the values which compactions have
// dropped. A file is rewritten at most once for that, which ends the wait even if writes continue.
func (e *engine) awaitBlobRewrites() {
	m := e.db.Metrics()
	lastRewrite := m.Compact.BlobFileRewriteCount + int64(m.BlobFiles.LiveCount)
	for countGarbageBytes(m) > 0 && m.Compact.BlobFileRewriteCount < lastRewrite {
		time.Sleep(5 * time.Millisecond)
		if e.guard.check() != nil {
			return
		}
		m = e.db.Metrics()
	}
}

func countGarbageBytes(m *pebble.Metrics) uint64 {
	return m.BlobFiles.ValueSize - min(m.BlobFiles.ReferencedValueSize, m.BlobFiles.ValueSize)
}

// estimateDebtBytes adds the garbage in blob files to Pebble's estimate, while it rewrites them. At
// other times they have too little garbage, or are too young (`pickBlobFileRewriteCompaction` in
// compaction_picker.go), so that waiting would not lower the debt.
func (e *engine) estimateDebtBytes(m *pebble.Metrics) (debt uint64) {
	if store.IsBusy(m) {
		debt = max(m.Compact.EstimatedDebt, 1)
	}
	if e.isRewritingBlobs.Load() {
		debt += countGarbageBytes(m)
	}
	return debt
}

// Stats reports no metrics of a store that has halted, whose other calls return the error.
func (e *engine) Stats() (map[string]any, error) {
	stats := map[string]any{"stalls": e.stalls.Load(), "stallNs": e.stallNs.Load()}
	if e.hasForcedRewrite.Load() {
		addMeasure(stats, "forceCompact=false", "forced the rewrite of blob files in compact")
	}
	var m *pebble.Metrics
	if e.guard.run(func() error { m = e.db.Metrics(); return nil }) != nil {
		return stats, nil
	}
	var levels []map[string]int64
	flushed, compacted := uint64(0), e.rewrittenBlobBytes.Load()
	for _, level := range m.Levels {
		files, size := level.TablesCount, level.AggregateSize()
		levels = append(levels, map[string]int64{"files": files, "bytes": size})
		flushed += level.TableBytesFlushed + level.BlobBytesFlushed
		// BlobBytesCompacted includes the flushes (compaction.go).
		compacted += level.TableBytesCompacted + level.BlobBytesCompacted - level.BlobBytesFlushed
	}
	stats["levels"], stats["compactionDebtBytes"] = levels, e.estimateDebtBytes(m)
	// Pebble keeps flushed logs to overwrite them later, and deletes them when it opens the store.
	stats["reservedDiskBytes"] = m.WAL.ObsoletePhysicalSize
	stats["bytesWritten"] = map[string]uint64{
		"log": m.WAL.BytesWritten, "table": flushed, "merge": compacted,
	}
	stats["cacheHits"], stats["cacheMisses"] = m.BlockCache.Hits, m.BlockCache.Misses
	stats["filterChecks"], stats["filterNegatives"] = m.Filter.Hits+m.Filter.Misses, m.Filter.Hits
	stats["memoryBytes"] = map[string]uint64{
		"cache": uint64(m.BlockCache.Size), "tail": m.MemTable.Size + m.MemTable.ZombieSize,
	}
	return stats, nil
}
