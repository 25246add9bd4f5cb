package main

import (
	"fmt"
	"math/bits"
	"strconv"
	"time"
)

// A sleep may end late, so it ends this much before the due time. The rest is spent spinning.
const sleepSlack = 1200 * time.Microsecond

// pacer issues operations at a fixed rate, as bench/measure/loops/open-loop.ts does for ringbench's
// engines. Operation k is due k / rate seconds after the start, and none is skipped. Its response
// time counts from then, so a stall affects every operation that is due during it.
type pacer struct {
	rate       float64
	start      time.Time
	operations int64
	// The times of the last operation, since the start.
	due, sent, done time.Duration
	// When the last operation would have been sent if the store took no time at all.
	ideal             time.Duration
	response, service fineHistogram
	// The delay that this program itself causes, as defined in bench/measure/loops/lateness.ts.
	lateness fineHistogram
}

// startPacer starts the schedule. The rate is in operations per second, and greater than 0.
func startPacer(rate float64) *pacer {
	p := &pacer{rate: rate}
	// After the allocation, which would otherwise delay the first operation.
	p.start = time.Now()
	return p
}

// waitUntilDue spins without runtime.Gosched, which could give the thread to a compaction for a
// whole time slice.
func (p *pacer) waitUntilDue() {
	p.due = time.Duration(float64(p.operations) * (1e9 / p.rate))
	for p.sent = time.Since(p.start); p.sent < p.due; p.sent = time.Since(p.start) {
		if left := p.due - p.sent; left > 2*sleepSlack {
			time.Sleep(left - sleepSlack)
		}
	}
}

// finishOp records the operation that followed waitUntilDue.
func (p *pacer) finishOp() {
	earliest := max(p.due, p.done)
	p.done = time.Since(p.start)
	p.ideal = max(p.ideal, p.due) + (p.sent - earliest)
	p.response.add(p.done - p.due)
	p.service.add(p.done - p.sent)
	p.lateness.add(p.ideal - p.due)
	p.operations++
}

// print prints the confirmation that ringbench requires, and the histograms.
func (p *pacer) print() {
	rate := strconv.FormatFloat(p.rate, 'f', -1, 64)
	fmt.Printf("Paced: %s ops/sec, timed from the intended start\n", rate)
	p.response.print("response")
	p.service.print("service")
	p.lateness.print("lateness")
}

const (
	// Each power of two has 2^cellBits cells, as in reports/hdr/layout.ts: an error below 0.1 %.
	cellBits = 10
	// Longer times, of more than 39 hours, are counted in the last cell.
	valueBits = 47
)

// fineHistogram counts operations by their time in nanoseconds.
type fineHistogram [(valueBits - cellBits + 1) << cellBits]int64

func (h *fineHistogram) add(duration time.Duration) {
	ns := min(uint64(duration), 1<<valueBits-1)
	shift := max(bits.Len64(ns)-1-cellBits, 0)
	h[shift<<cellBits+int(ns>>shift)]++
}

// print prints the lowest value and the count of each cell that is not empty.
func (h *fineHistogram) print(name string) {
	line := fmt.Appendf(nil, "Nanoseconds of %s:", name)
	for cell, count := range h {
		if count > 0 {
			shift := max(cell>>cellBits-1, 0)
			line = fmt.Appendf(line, " %d:%d", int64(cell-shift<<cellBits)<<shift, count)
		}
	}
	fmt.Printf("%s\n", line)
}
