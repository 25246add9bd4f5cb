package main

import (
	"bytes"
	"fmt"
	"os"
	"strings"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// Number of puts per commit in `fillbatch`.
	batchSize = 1000
	// `fillsync` divides the number of keys and operations by this factor.
	syncDivisor = 1000
)

// benchRun runs the benchmarks, which have the same names and semantics as in db_bench.
type benchRun struct {
	*settings
	db     *pebble.DB
	cache  *blockCache
	values *values
	// One stream for all benchmarks, so that reads do not repeat the order of the writes.
	random random
	// Reads copy each value into this buffer.
	copied []byte
}

func bench(s *settings) error {
	printSettings(s)
	b := &benchRun{settings: s, values: newValues(s), random: random(s.seed)}
	if !s.useExisting {
		if err := os.RemoveAll(s.db); err != nil {
			return err
		}
	}
	var err error
	if b.db, b.cache, err = open(s); err != nil {
		return err
	}
	for _, name := range strings.Split(s.benchmarks, ",") {
		// This line marks the end of the previous benchmark, which includes any compaction wait.
		if name != "waitforcompaction" {
			fmt.Printf("DB path: [%s]\n", s.db)
		}
		if strings.HasPrefix(name, "fill") {
			if err := b.recreate(); err != nil {
				return err
			}
		}
		b.cache.reserveUnused(b.db)
		if err := b.run(name); err != nil {
			return err
		}
	}
	return b.db.Close()
}

// printSettings prints one "name: value" line per setting, followed by a line of dashes.
func printSettings(s *settings) {
	compression, commitMode := "snappy, since Pebble does not support lz4", commit
	if s.compressionType == "none" {
		compression = "none"
	}
	if s.sync {
		commitMode = "each write is synced"
	}
	fmt.Printf("%s: version %s\n", name, pebbleVersion())
	fmt.Printf("Keys: %d bytes each\n", s.keySize)
	packed := int(float64(s.valueSize) * s.compressionRatio)
	fmt.Printf("Values: %d bytes each (%d bytes after compression)\n", s.valueSize, packed)
	fmt.Printf("Entries: %d\n", s.num)
	fmt.Printf("Cache: %d bytes, and memtables of %d\n", s.cacheSize, s.writeBufferSize)
	fmt.Printf("Compression: %s\n", compression)
	fmt.Printf("Filter bits per key: %g\n", s.bloomBits)
	fmt.Printf("Commit: %s\n", commitMode)
	fmt.Println("------------------------------------------------")
}

func (b *benchRun) recreate() error {
	if err := b.db.Close(); err != nil {
		return err
	}
	if err := os.RemoveAll(b.settings.db); err != nil {
		return err
	}
	var err error
	b.db, b.cache, err = open(b.settings)
	return err
}

func (b *benchRun) run(benchmark string) error {
	randomOrder := func(keys int64) func(int64) int64 {
		return func(int64) int64 { return b.random.below(keys) }
	}
	switch benchmark {
	case "fillseq":
		return b.put(benchmark, b.writes, func(index int64) int64 { return index % b.num })
	case "fillrandom", "overwrite":
		return b.put(benchmark, b.writes, randomOrder(b.num))
	case "filluniquerandom":
		return b.put(benchmark, b.num, scatteredOrder(b.num))
	case "fillsync":
		// Without --writes, db_bench has as many operations as keys.
		keys := max(b.num/syncDivisor, 1)
		before := b.sync
		b.sync = true
		defer func() { b.sync = before }()
		return b.put(benchmark, min(b.writes, keys), randomOrder(keys))
	case "fillbatch":
		return b.putBatches(benchmark)
	case "deleterandom":
		return b.remove(benchmark)
	case "readrandom":
		return b.get(benchmark, 0)
	case "readmissing":
		return b.get(benchmark, 1)
	case "readseq", "readreverse":
		return b.scan(benchmark)
	case "seekrandom":
		return b.seek(benchmark)
	case "compact":
		st := startStats(b.settings)
		if err := compact(b.db, b.settings); err != nil {
			return err
		}
		st.finishOps(1)
		st.print(benchmark, "op", "")
		return nil
	case "waitforcompaction":
		st := startStats(&settings{})
		idle := waitUntilIdle(b.db)
		st.finishOps(1)
		st.start = st.start.Add(idle)
		st.print(benchmark, "op", "")
		return nil
	case "stats":
		// db_bench prints RocksDB's internal statistics here; there is no equivalent.
		return nil
	}
	return fmt.Errorf("%s has no benchmark %s: remove it from --benchmarks", name, benchmark)
}

func (b *benchRun) put(benchmark string, count int64, keyNumber func(index int64) int64) error {
	key := newKey(b.keySize)
	st := startPacedStats(b.settings)
	isSteady := benchmark == "overwrite"
	for isSteady && !st.isDone(count, b.settings) || !isSteady && st.operations < count {
		setKey(key, keyNumber(st.operations))
		value := b.values.next()
		st.waitUntilDue()
		if err := b.db.Set(key, value, pebble.Sync); err != nil {
			return err
		}
		st.bytes += int64(len(key) + len(value))
		st.finishOps(1)
	}
	st.print(benchmark, "write", "")
	return nil
}

func (b *benchRun) putBatches(benchmark string) error {
	key := newKey(b.keySize)
	st := startStats(b.settings)
	for first := int64(0); first < b.writes; first += batchSize {
		size := min(batchSize, b.writes-first)
		batch := b.db.NewBatch()
		for number := first; number < first+size; number++ {
			setKey(key, number%b.num)
			if err := batch.Set(key, b.values.next(), nil); err != nil {
				return err
			}
		}
		if err := batch.Commit(pebble.Sync); err != nil {
			return err
		}
		if err := batch.Close(); err != nil {
			return err
		}
		st.bytes += size * int64(b.keySize+b.valueSize)
		st.finishOps(size)
	}
	st.print(benchmark, "write", "")
	return nil
}

func (b *benchRun) remove(benchmark string) error {
	key := newKey(b.keySize)
	st := startPacedStats(b.settings)
	for range b.deletes {
		setKey(key, b.random.below(b.num))
		st.waitUntilDue()
		if err := b.db.Delete(key, pebble.Sync); err != nil {
			return err
		}
		st.finishOps(1)
	}
	st.print(benchmark, "delete", "")
	return nil
}

// get reads random keys that are `extra` bytes longer than the stored keys. It uses an iterator,
// because DB.Get skips the last level's Bloom filters and so reads blocks for missing keys.
func (b *benchRun) get(benchmark string, extra int) error {
	key := newKey(b.keySize + extra)
	hits := 0
	st := startPacedStats(b.settings)
	records, err := b.db.NewIter(&pebble.IterOptions{UseL6Filters: true})
	if err != nil {
		return err
	}
	for !st.isDone(b.reads, b.settings) {
		setKey(key, b.random.below(b.num))
		st.waitUntilDue()
		// The prefix is the entire key.
		if records.SeekPrefixGE(key) {
			st.bytes += b.copyValue(records.Key(), records.Value())
			hits++
		}
		st.finishOps(1)
	}
	st.print(benchmark, "read", fmt.Sprintf(" (%d of %d found)", hits, st.operations))
	return records.Close()
}

// scan iterates over the records with one cursor. Each record counts as an operation.
func (b *benchRun) scan(benchmark string) error {
	st := startStats(b.settings)
	records, err := b.db.NewIter(nil)
	if err != nil {
		return err
	}
	first, next := records.First, records.Next
	if benchmark == "readreverse" {
		first, next = records.Last, records.Prev
	}
	for valid := first(); valid && st.operations < b.reads; valid = next() {
		st.bytes += b.copyValue(records.Key(), records.Value())
		st.finishOps(1)
	}
	st.print(benchmark, "read", "")
	return records.Close()
}

func (b *benchRun) seek(benchmark string) error {
	key := newKey(b.keySize)
	hits := 0
	st := startPacedStats(b.settings)
	for !st.isDone(b.reads, b.settings) {
		setKey(key, b.random.below(b.num))
		st.waitUntilDue()
		records, err := b.db.NewIter(nil)
		if err != nil {
			return err
		}
		valid := records.SeekGE(key)
		if valid && bytes.Equal(records.Key(), key) {
			hits++
		}
		// Without --seek_nexts, db_bench reads only the key that the seek found.
		for left := max(b.seekNexts, 1); valid && left > 0; left-- {
			st.bytes += b.copyValue(records.Key(), records.Value())
			if left > 1 {
				valid = records.Next()
			}
		}
		if err := records.Close(); err != nil {
			return err
		}
		st.finishOps(1)
	}
	st.print(benchmark, "seek", fmt.Sprintf(" (%d of %d found)", hits, st.operations))
	return nil
}

// copyValue copies a value into the benchmark's buffer, and returns the record's size in bytes.
func (b *benchRun) copyValue(key, value []byte) int64 {
	b.copied = append(b.copied[:0], value...)
	return int64(len(key) + len(value))
}

// scatteredOrder returns a function that yields each number below `keys` exactly once, each far
// from the previous one.
func scatteredOrder(keys int64) func(index int64) int64 {
	step := max(int64(float64(keys)*0.618), 1)
	for !coprime(step, keys) {
		step++
	}
	at := keys - step%keys
	return func(int64) int64 {
		at = (at + step) % keys
		return at
	}
}

func coprime(a, b int64) bool {
	for b > 0 {
		a, b = b, a%b
	}
	return a == 1
}
