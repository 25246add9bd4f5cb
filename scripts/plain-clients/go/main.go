// A plain program that calls Pebble from one goroutine for each client (../README.md).
package main

import (
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
)

const batchRecords = 500

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// open has the options that the driver exports.
func open(dir string) *pebble.DB {
	o := &pebble.Options{FormatMajorVersion: pebble.FormatNewest}
	o.CacheSize = 33554432
	o.MemTableSize = 8388608
	o.LBaseMaxBytes = 67108864
	o.L0StopWritesThreshold = 12
	o.CompactionConcurrencyRange = func() (int, int) { return 1, 3 }
	o.Levels[0].BlockSize = 4096
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	o.Levels[0].Compression = func() *sstable.CompressionProfile {
		return sstable.SnappyCompression
	}
	db, err := pebble.Open(dir, o)
	check(err)
	return db
}

func load(dir string, records uint64, values [][]byte, random *rand.Rand) {
	db := open(dir)
	key := make([]byte, keyBytes)
	for first := uint64(0); first < records; first += batchRecords {
		batch := db.NewBatch()
		for record := first; record < min(first+batchRecords, records); record++ {
			writeKey(key, record)
			check(batch.Set(key, values[random.IntN(valueCount)], nil))
		}
		check(batch.Commit(pebble.NoSync))
		check(batch.Close())
	}
	// This syncs the log.
	check(db.Close())
}

// awaitCompactions returns once no flush or compaction has been seen for a tenth of a second.
func awaitCompactions(db *pebble.DB) {
	for idlePolls := 0; idlePolls < 5; idlePolls++ {
		time.Sleep(20 * time.Millisecond)
		if m := db.Metrics(); m.Flush.NumInProgress+m.Compact.NumInProgress > 0 {
			idlePolls = -1
		}
	}
}

type service struct {
	db          *pebble.DB
	values      [][]byte
	records     uint64
	clients     int
	readPercent int
	batchKeys   int
}

// commitBatch writes `key` and further random keys, which it draws into the same memory.
func (s *service) commitBatch(key []byte) {
	batch := s.db.NewBatch()
	for i := range s.batchKeys {
		if i > 0 {
			writeKey(key, rand.Uint64N(s.records))
		}
		check(batch.Set(key, s.values[rand.IntN(valueCount)], nil))
	}
	check(batch.Commit(pebble.Sync))
	check(batch.Close())
}

// runClient ends after `limit` operations or at the deadline, and returns their number. Each key of
// a batch is an operation.
func (s *service) runClient(limit int, began time.Time, span time.Duration, reads *histogram) int {
	key, copied := make([]byte, keyBytes), make([]byte, valueBytes)
	operations := 0
	for end := time.Duration(0); operations < limit && end < span; operations++ {
		// These functions use a generator of the current thread, without a lock.
		writeKey(key, rand.Uint64N(s.records))
		if rand.IntN(100) >= s.readPercent {
			if s.batchKeys == 1 {
				check(s.db.Set(key, s.values[rand.IntN(valueCount)], pebble.Sync))
			} else {
				s.commitBatch(key)
				operations += s.batchKeys - 1
			}
			end = time.Since(began)
			continue
		}
		start := time.Since(began)
		value, closer, err := s.db.Get(key)
		check(err)
		if copy(copied, value) != valueBytes {
			log.Fatalf("the value of %x has only %d bytes", key, len(value))
		}
		check(closer.Close())
		end = time.Since(began)
		reads.record(uint64(end - start))
	}
	return operations
}

// runClients returns the result as JSON.
func (s *service) runClients(limit int, span time.Duration) string {
	histograms := make([]*histogram, s.clients)
	for i := range histograms {
		histograms[i] = new(histogram)
	}
	var operations atomic.Int64
	var group sync.WaitGroup
	began := time.Now()
	for _, reads := range histograms {
		group.Add(1)
		go func() {
			defer group.Done()
			operations.Add(int64(s.runClient(limit, began, span, reads)))
		}()
	}
	group.Wait()
	rate := float64(operations.Load()) / time.Since(began).Seconds()
	const format = `{"operations":%d,"opsPerSec":%.1f,"readP99Ns":%d}`
	return fmt.Sprintf(format, operations.Load(), rate, findP99(histograms))
}

func main() {
	if len(os.Args) != 8 {
		log.Fatal("usage: plain-pebble " +
			"DIR RECORDS CLIENTS READ_PERCENT BATCH WARMUP_OPERATIONS SECONDS")
	}
	parse := func(index int) float64 {
		number, err := strconv.ParseFloat(os.Args[index], 64)
		check(err)
		return number
	}
	dir, warmupOperations, seconds := os.Args[1], int(parse(6)), parse(7)
	s := service{records: uint64(parse(2)), clients: int(parse(3)), readPercent: int(parse(4))}
	s.batchKeys = int(parse(5))
	random := rand.New(rand.NewPCG(1, 1))
	s.values = createValues(random)
	load(dir, s.records, s.values, random)
	s.db = open(dir)
	awaitCompactions(s.db)
	s.runClients(warmupOperations/s.clients, math.MaxInt64)
	fmt.Println(s.runClients(math.MaxInt, time.Duration(seconds*float64(time.Second))))
	check(s.db.Close())
}
