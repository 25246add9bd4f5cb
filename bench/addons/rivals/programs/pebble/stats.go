package main

import (
	"fmt"
	"os"
	"time"
)

// Number of operations between checks whether a progress line is due.
const tickOperations = 1000

// stats times the operations of a benchmark, and prints the results in db_bench's format.
type stats struct {
	start      time.Time
	last       time.Time
	operations int64
	// Bytes of keys and values that were written, or returned.
	bytes     int64
	histogram *histogram
	pacer     *pacer

	tickEvery      time.Duration
	tickAt         time.Time
	tickOperations int64
}

func startStats(s *settings) *stats {
	now := time.Now()
	st := &stats{start: now, last: now, tickAt: now}
	st.tickEvery = time.Duration(s.tickSeconds) * time.Second
	if s.histogram {
		st.histogram = &histogram{}
	}
	return st
}

// startPacedStats begins a benchmark that --ops_per_sec applies to.
func startPacedStats(s *settings) *stats {
	st := startStats(s)
	if s.opsPerSec > 0 {
		st.histogram, st.pacer = nil, startPacer(s.opsPerSec)
	}
	return st
}

// waitUntilDue must directly precede each call to the store. Without a rate it returns at once.
func (st *stats) waitUntilDue() {
	if st.pacer != nil {
		st.pacer.waitUntilDue()
	}
}

// isDone reports whether the benchmark has done `count` operations or, with --duration, lasted
// that long.
func (st *stats) isDone(count int64, s *settings) bool {
	if s.duration <= 0 {
		return st.operations >= count
	}
	return st.operations%s.opsBetweenChecks == 0 &&
		time.Since(st.start) >= time.Duration(s.duration)*time.Second
}

// finishOps records a completed call to the store, which counts as the given number of operations.
func (st *stats) finishOps(operations int64) {
	if st.pacer != nil {
		st.pacer.finishOp()
	}
	before := st.operations
	st.operations += operations
	if st.histogram != nil {
		now := time.Now()
		st.histogram.add(now.Sub(st.last).Microseconds())
		st.last = now
	}
	if st.tickEvery > 0 && before/tickOperations != st.operations/tickOperations {
		st.tick()
	}
}

// tick prints a progress line if one is due.
func (st *stats) tick() {
	interval := time.Since(st.tickAt)
	if interval < st.tickEvery {
		return
	}
	elapsed := time.Since(st.start).Seconds()
	done := st.operations - st.tickOperations
	fmt.Fprintf(os.Stderr,
		"... thread 0: (%d,%d) ops and (%.1f,%.1f) ops/second in (%.6f,%.6f) seconds\n",
		done, st.operations, float64(done)/interval.Seconds(), float64(st.operations)/elapsed,
		interval.Seconds(), elapsed)
	st.tickAt = time.Now()
	st.tickOperations = st.operations
}

// print prints the result line and the histogram. `operation` labels the histogram, and `found` is
// the hit count suffix, or "" for benchmarks without lookups.
func (st *stats) print(name, operation, found string) {
	seconds := time.Since(st.start).Seconds()
	if st.pacer != nil {
		seconds = max(st.pacer.done, 1).Seconds()
	}
	count := float64(st.operations)
	fmt.Printf("%-12s : %11.3f micros/op %.0f ops/sec %.3f seconds %d operations; %6.1f MB/s%s\n",
		name, 1e6*seconds/max(count, 1), count/seconds, seconds, st.operations,
		float64(st.bytes)/seconds/(1<<20), found)
	if st.histogram != nil {
		st.histogram.print(operation)
	}
	if st.pacer != nil {
		st.pacer.print()
	}
}

// histogram counts operations by latency in integer microseconds. Each bucket is 1.5 times as wide
// as the previous one.
type histogram struct {
	counts               [64]int64
	count, sum, min, max int64
}

// nextLimit returns the inclusive upper bound of the next bucket.
func nextLimit(limit int64) int64 {
	return max(limit*3/2, limit+1)
}

func (h *histogram) add(micros int64) {
	bucket := 0
	for limit := int64(1); micros > limit; limit = nextLimit(limit) {
		bucket++
	}
	h.counts[bucket]++
	if h.count == 0 || micros < h.min {
		h.min = micros
	}
	h.max = max(h.max, micros)
	h.count++
	h.sum += micros
}

func (h *histogram) print(operation string) {
	fmt.Printf("Microseconds per %s:\n", operation)
	fmt.Printf("Count: %d Average: %.4f\n", h.count, float64(h.sum)/float64(max(h.count, 1)))
	fmt.Printf("Min: %d  Max: %d\n", h.min, h.max)
	from, open := int64(0), "["
	for limit, i := int64(1), 0; i < len(h.counts); limit, i = nextLimit(limit), i+1 {
		if h.counts[i] > 0 {
			fmt.Printf("%s %7d, %7d ] %8d\n", open, from, limit, h.counts[i])
		}
		from, open = limit, "("
	}
}
