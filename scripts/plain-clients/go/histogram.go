package main

import "math/bits"

const precisionBits = 7

// A histogram counts nanoseconds in 128 buckets for each power of two. Unlike a list of latencies
// it does not grow the heap, whose size decides how often Go collects garbage.
type histogram [(65 - precisionBits) << precisionBits]uint32

func (h *histogram) record(ns uint64) {
	shift := max(bits.Len64(ns)-precisionBits-1, 0)
	h[shift<<precisionBits+int(ns>>shift)]++
}

// findP99 returns the highest value of the bucket with the 99th percentile, or 0 without values.
func findP99(histograms []*histogram) uint64 {
	var counts [len(histogram{})]uint64
	var total, seen uint64
	for _, h := range histograms {
		for bucket, count := range h {
			counts[bucket] += uint64(count)
			total += uint64(count)
		}
	}
	for bucket, count := range counts {
		if seen += count; 100*seen >= 99*total {
			shift := max(bucket>>precisionBits-1, 0)
			return uint64(bucket-shift<<precisionBits+1)<<shift - 1
		}
	}
	return 0
}
