// The clients of a benchmark as goroutines, for an engine with `"threads": "all"`. Like glue.go,
// this file and client_calls.go need no changes. Without them, ringbench calls the engine from C
// threads, to which Go locks the calls, so that each wait costs two switches of threads.
//
// ringbench's engines/drivers/sources/clients/protocol.h specifies the shared memory, and the C
// files beside it explain each step.

package main

import "C"

import (
	"bytes"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

const (
	headClosed, headPosition = 1, ^uint32(7)
	messageBytes             = 1024
	chunkRecords             = 1000

	actionGet, actionPut, actionDelete, actionScan, actionMerge, actionBatch = 0, 1, 2, 3, 4, 5
	actionContinueScan                                                       = 7
	actionMask, flagDetails, flagSampled, flagOrdered, flagUrgent            = 7, 8, 16, 32, 64
	flagExtended                                                             = 128

	statusError, statusLimit, statusLayout = -2, -6, -100

	// An idle Go runtime sleeps in whole milliseconds (netpoll in runtime/netpoll_epoll.go).
	spinNs        = 1.3e6
	spinStepNsMax = 1e4
	sleepNsMax    = 1e7
)

type atomicFloat struct{ bits atomic.Uint64 }

func (f *atomicFloat) Load() float64       { return math.Float64frombits(f.bits.Load()) }
func (f *atomicFloat) Store(value float64) { f.bits.Store(math.Float64bits(value)) }

type clientControl struct {
	mode, clientCount, queueBytes, laneBytes, responseBytes  uint32
	bell                                                     int32
	queueOffset, lanesOffset, laneStride, sessionBufferBytes float64
	fieldCount, fieldBytes, lengthBytes, isSynced, isSerial  uint32
	isOpenLoop                                               atomic.Uint32
	originNs, startNs, thinkNs                               atomicFloat
	ticks                                                    *atomic.Uint32
	closedNs, wakeNsMax                                      atomicFloat
	head                                                     atomic.Uint32
	_                                                        [124]byte
	tail, refillAt                                           atomic.Uint32
	hasSnapshots                                             uint32
	_                                                        [116]byte
	isArmed, wantsWork, wantsSpace                           atomic.Uint32
	starvedSinceNs                                           atomicFloat
	_                                                        [104]byte
	message                                                  [messageBytes]byte
	completed                                                [65536]atomic.Uint32
}

type clientOperation struct {
	size, tag, keyBytes, valueBytes uint32
	argument                        int32
	slot, ticket, client            uint32
	dueNs                           float64
}

// A clientResult is `result` and `details` of protocol.h.
type clientResult struct {
	size                                    uint32
	status                                  int32
	tag, rows                               uint32
	readBytes, writtenBytes                 int32
	dueNs, lateNs, sentNs, middleNs, doneNs float64
	resultDetails
}

type resultDetails struct {
	ticks                    [3]uint32
	keyBytes, valueBytes     uint32
	argument                 int32
	responseBytes, chunkRows uint32
}

const operationBytes, resultBytes, detailsBytes, laneHeaderBytes = 40, 64, 32, 256

type clientLane struct {
	progress          atomic.Uint64
	orderedNs, spunNs atomicFloat
	_                 [104]byte
	read              atomic.Uint32
}

type clientPool struct {
	*clientControl
	queue                            unsafe.Pointer
	bellWriter                       int
	clients                          []*poolClient
	isEnding                         atomic.Bool
	orderedCounts                    [1024]atomic.Int32
	ordered                          []*poolClient
	sleepingCount                    int
	mutex, leader                    sync.Mutex
	hasWork                          sync.Cond
	running                          sync.WaitGroup
	freeCount                        atomic.Int32
	freeSinceNs                      atomicFloat
	claimStartNs, claimedNs, idealNs float64
}

type poolClient struct {
	pool                                                   *clientPool
	lane                                                   *clientLane
	index                                                  uint32
	session                                                float64
	buffer                                                 []byte
	op                                                     clientOperation
	result                                                 *clientResult
	doneNs                                                 float64
	lastStartNs, lastClosedNs, sleptStartNs, idealOffsetNs float64
	signal                                                 sync.Cond
	wasWoken, hasScanBegun, isScanOpen                     bool
	scanCursor                                             float64
	_                                                      [128]byte
}

var (
	clientPools [1024]atomic.Pointer[clientPool]
	clockOrigin = time.Now()
	// A channel serves its senders in order (runtime/chan.go), whereas a sync.Mutex lets a running
	// goroutine overtake the others for a millisecond (internal/sync/mutex.go).
	serialWrites = make(chan struct{}, 1)
)

//export rb_clients_now
func rb_clients_now() float64 { return float64(time.Since(clockOrigin)) }

//export rb_clients_revision
func rb_clients_revision() float64 { return 2 }

func (p *clientPool) readClock() float64 { return rb_clients_now() - p.originNs.Load() }

func alignTo8(bytes uint32) uint32 { return (bytes + 7) &^ 7 }

//export rb_clients_start
func rb_clients_start(memory *byte, first float64, firstBuffer *byte, driver *C.char) float64 {
	base := unsafe.Pointer(memory)
	p := &clientPool{clientControl: (*clientControl)(base)}
	p.queue = unsafe.Add(base, int(p.queueOffset))
	p.hasWork.L = &p.mutex
	var ends [2]int
	if err := syscall.Pipe(ends[:]); err != nil {
		copy(p.message[:messageBytes-1], err.Error())
		return statusError
	}
	syscall.CloseOnExec(ends[0])
	syscall.CloseOnExec(ends[1])
	p.bell, p.bellWriter = int32(ends[0]), ends[1]
	for i := range p.clientCount {
		own := (*clientLane)(unsafe.Add(base, int(p.lanesOffset+float64(i)*p.laneStride)))
		if status := p.addClient(own, first); status < 0 {
			p.clientCount = i
			p.stop()
			return status
		}
	}
	for i := range clientPools {
		if clientPools[i].CompareAndSwap(nil, p) {
			return float64(i + 1)
		}
	}
	copy(p.message[:], "too many load generators")
	p.stop()
	return statusLimit
}

// The buffer is not Go's, whose collector would let the engine's garbage grow by its size.
func (p *clientPool) addClient(own *clientLane, first float64) float64 {
	const access = syscall.PROT_READ | syscall.PROT_WRITE
	const flags = syscall.MAP_PRIVATE | syscall.MAP_ANON | syscall.MAP_NORESERVE
	buffer, err := syscall.Mmap(-1, 0, int(p.sessionBufferBytes), access, flags)
	if err != nil {
		copy(p.message[:messageBytes-1], err.Error())
		return statusLimit
	}
	if runtime.GOOS == "linux" {
		const noHugePage = 15 // MADV_NOHUGEPAGE in Linux's asm-generic/mman-common.h
		start := uintptr(unsafe.Pointer(&buffer[0]))
		syscall.Syscall(syscall.SYS_MADVISE, start, uintptr(len(buffer)), noHugePage)
	}
	session := rb_attach(first, &buffer[0], float64(len(buffer)))
	if session < 0 {
		copy(p.message[:messageBytes-1], buffer)
		syscall.Munmap(buffer)
		return session
	}
	c := &poolClient{pool: p, lane: own, session: session, buffer: buffer, doneNs: math.Inf(-1)}
	c.index, p.clients = uint32(len(p.clients)), append(p.clients, c)
	c.signal.L = &p.mutex
	p.running.Add(1)
	go c.run()
	return session
}

//export rb_clients_stop
func rb_clients_stop(handle float64) float64 {
	clientPools[int(handle)-1].Swap(nil).stop()
	return 0
}

func (p *clientPool) stop() {
	p.isEnding.Store(true)
	p.notify(p.hasWork.Broadcast)
	p.running.Wait()
	for _, c := range p.clients {
		if c.isScanOpen {
			c.endCursor(c.scanCursor, 0)
		}
		rb_close(c.session)
		syscall.Munmap(c.buffer)
	}
	syscall.Close(p.bellWriter)
}

//export rb_clients_wake
func rb_clients_wake(handle, wakesAll float64) float64 {
	if p := clientPools[int(handle)-1].Load(); wakesAll != 0 {
		p.notify(p.hasWork.Broadcast)
	} else {
		p.notify(p.hasWork.Signal)
	}
	return 0
}

func (p *clientPool) notify(wake func()) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	wake()
}

func (p *clientPool) ringBell() {
	if p.isArmed.Load() == 0 || p.isArmed.Swap(0) == 0 {
		return
	}
	for {
		if _, err := syscall.Write(p.bellWriter, []byte{0}); err != syscall.EINTR {
			return
		}
	}
}

func (c *poolClient) run() {
	p := c.pool
	defer p.running.Done()
	for !p.isEnding.Load() {
		if p.isOpenLoop.Load() == 0 && c.claimOrWait(false) || c.claimAsLeader() {
			c.execute()
		}
	}
}

func (c *poolClient) claimAsLeader() bool {
	p := c.pool
	if p.isOpenLoop.Load() == 0 {
		return false
	}
	if p.freeCount.Add(1) == 1 {
		p.freeSinceNs.Store(p.readClock())
	}
	p.leader.Lock()
	defer p.leader.Unlock()
	defer p.freeCount.Add(-1)
	for p.isOpenLoop.Load() != 0 && !p.isEnding.Load() {
		if c.claimOrWait(true) {
			c.accountClaim()
			return true
		}
	}
	return false
}

func (c *poolClient) accountClaim() {
	p := c.pool
	startNs, nowNs := p.startNs.Load(), p.readClock()
	dueNs := startNs + c.op.dueNs
	if p.claimStartNs != startNs {
		p.claimedNs, p.idealNs = startNs, startNs
		p.freeSinceNs.Store(startNs)
	}
	earliestNs := max(dueNs, p.freeSinceNs.Load(), p.claimedNs)
	p.idealNs = max(dueNs, p.idealNs) + max(0, nowNs-earliestNs)
	p.claimStartNs, p.claimedNs, c.idealOffsetNs = startNs, nowNs, p.idealNs-nowNs
}

func (c *poolClient) claimOrWait(isOpenLoop bool) bool {
	p := c.pool
	head, tail, read := p.head.Load(), p.tail.Load(), c.lane.read.Load()
	position := head & headPosition
	isUnchanged := func() bool { return p.head.Load() == head && p.tail.Load() == tail }
	if head&headClosed != 0 || position == tail {
		if c.sleptStartNs = math.NaN(); head&headClosed == 0 {
			c.sleptStartNs = p.startNs.Load()
		}
		c.waitForGenerator(&p.wantsWork, head&headClosed == 0, isUnchanged)
		return false
	}
	next := unsafe.Add(p.queue, position&(p.queueBytes-1))
	c.op = *(*clientOperation)(next)
	// Go has no fence, and a load could be reordered with the copy on ARM.
	if runtime.GOARCH != "amd64" && p.head.Add(0) != head || p.head.Load() != head {
		return false
	}
	if isOpenLoop != (p.isOpenLoop.Load() != 0) {
		return false
	}
	if c.op.client != 0 && c.op.client != c.index+1 {
		c.waitForGenerator(&p.wantsWork, false, isUnchanged)
		return false
	}
	if c.wasWoken && p.thinkNs.Load() > 0 {
		c.wakeNext()
	}
	if c.waitUntilDue(isOpenLoop) {
		return false
	}
	request := unsafe.Slice((*byte)(next), c.op.size)[operationBytes:]
	if !c.copyRequest(request[:c.op.keyBytes+c.op.valueBytes], read) {
		p.ringBell()
		c.sleptStartNs = p.startNs.Load()
		c.waitForGenerator(&p.wantsSpace, false, func() bool { return c.lane.read.Load() == read })
		return false
	}
	if !p.head.CompareAndSwap(head, head+c.op.size) {
		return false
	}
	if p.refillAt.Load()-position < c.op.size {
		p.ringBell()
	}
	if c.wasWoken {
		c.wakeNext()
	}
	return true
}

func (c *poolClient) wakeNext() {
	c.wasWoken = false
	if p := c.pool; p.head.Load()&headPosition != p.tail.Load() {
		p.notify(p.hasWork.Signal)
	}
}

func (c *poolClient) waitForGenerator(wants *atomic.Uint32, isEmpty bool, isUnchanged func() bool) {
	p := c.pool
	p.mutex.Lock()
	defer p.mutex.Unlock()
	wants.Store(1)
	p.sleepingCount++
	if isUnchanged() && !p.isEnding.Load() {
		isStarved := isEmpty || wants == &p.wantsSpace && p.sleepingCount == int(p.clientCount)
		if isStarved && p.starvedSinceNs.Load() == 0 {
			p.starvedSinceNs.Store(p.readClock())
		}
		p.hasWork.Wait()
		c.wasWoken = true
	}
	if p.sleepingCount--; p.sleepingCount > 0 {
		p.wantsWork.Store(1)
	}
}

// waitUntilDue reports whether it had to wait, after which the operation may be another one.
func (c *poolClient) waitUntilDue(isOpenLoop bool) bool {
	p := c.pool
	dueNs, earlyNs := c.doneNs+p.thinkNs.Load(), 0.0
	if isOpenLoop {
		dueNs, earlyNs = p.startNs.Load()+c.op.dueNs, spinNs
	} else if dueNs <= c.doneNs || c.lastStartNs != p.startNs.Load() {
		return false
	}
	waitNs := dueNs - p.readClock()
	if waitNs > earlyNs {
		time.Sleep(time.Duration(min(waitNs-earlyNs, sleepNsMax)))
	} else if waitNs > 0 {
		c.spin(waitNs)
	}
	return waitNs > 0
}

func (c *poolClient) spin(durationNs float64) {
	nowNs, spunNs := rb_clients_now(), 0.0
	for endNs := nowNs + durationNs; nowNs < endNs; {
		runtime.Gosched()
		stepNs := rb_clients_now() - nowNs
		if nowNs += stepNs; stepNs < spinStepNsMax {
			spunNs += stepNs
		}
	}
	c.lane.spunNs.Store(c.lane.spunNs.Load() + spunNs)
}

func (c *poolClient) copyRequest(request []byte, read uint32) bool {
	p, op := c.pool, &c.op
	action, hasDetails := op.tag&actionMask, op.tag&flagDetails != 0
	isGroup := op.hasManyKeys()
	isKept := hasDetails || action == actionMerge || isGroup
	needed := resultBytes + detailsBytes + c.getResponseBytesMax()
	if isKept {
		needed += alignTo8(uint32(len(request)))
	}
	written := uint32(c.lane.progress.Load())
	if written != read && written-read+needed > p.laneBytes {
		return false
	}
	offset := laneHeaderBytes + written&(p.laneBytes-1)
	c.result = (*clientResult)(unsafe.Add(unsafe.Pointer(c.lane), offset))
	c.result.resultDetails = resultDetails{argument: op.argument}
	if hasDetails && action != actionBatch {
		c.result.keyBytes, c.result.valueBytes = op.keyBytes, op.valueBytes
	}
	if isKept {
		copy(c.getRequest(), request)
	}
	if !isGroup {
		copy(c.buffer, request)
	}
	return true
}

func (c *poolClient) getResponseBytesMax() uint32 {
	if c.op.tag&flagDetails != 0 {
		return c.pool.responseBytes
	}
	return messageBytes
}

// getDetailBytes returns memory of the lane that follows the details.
func (c *poolClient) getDetailBytes(offset, length uint32) []byte {
	start := unsafe.Add(unsafe.Pointer(c.result), resultBytes+detailsBytes+offset)
	return unsafe.Slice((*byte)(start), length)
}

func (c *poolClient) getRequest() []byte {
	return c.getDetailBytes(0, c.op.keyBytes+c.op.valueBytes)
}

func (c *poolClient) keepResponse(response []byte) {
	r := c.result
	into := c.getDetailBytes(alignTo8(r.keyBytes+r.valueBytes), c.getResponseBytesMax())
	r.responseBytes = uint32(copy(into, response))
}

func (c *poolClient) tick(index int) {
	if c.op.tag&flagSampled != 0 {
		c.result.ticks[index] = c.pool.ticks.Add(1) - 1
	}
}

func (c *poolClient) execute() {
	p, op, r := c.pool, &c.op, c.result
	r.tag, r.rows, r.readBytes, r.writtenBytes = op.tag, 0, -1, -1
	r.dueNs = p.startNs.Load() + op.dueNs
	orderedNs := 0.0
	if op.tag&flagOrdered != 0 {
		orderedNs = c.waitForTurn()
	}
	c.tick(0)
	r.sentNs = p.readClock()
	status := c.callDriver()
	r.doneNs = p.readClock()
	c.tick(2)
	r.lateNs = r.sentNs - orderedNs + c.idealOffsetNs - r.dueNs
	r.sentNs -= c.measureCoreWait(r.sentNs)
	c.doneNs = r.doneNs
	if op.tag&flagOrdered != 0 {
		c.endTurn()
	}
	c.publishResult(status)
}

func (c *poolClient) measureCoreWait(nowNs float64) float64 {
	startNs, closedNs := c.pool.startNs.Load(), c.pool.closedNs.Load()
	isResumed := startNs != c.lastStartNs || closedNs != c.lastClosedNs
	hasSlept := c.sleptStartNs == startNs
	waitNs := nowNs - closedNs - (c.doneNs - c.lastClosedNs)
	if startNs != c.lastStartNs {
		waitNs = nowNs - closedNs - startNs
	}
	c.lastStartNs, c.lastClosedNs, c.sleptStartNs = startNs, closedNs, math.NaN()
	if isResumed && !hasSlept && waitNs > c.pool.wakeNsMax.Load() {
		return waitNs
	}
	return 0
}

func (c *poolClient) isItsTurn() bool {
	return int32(c.pool.completed[c.op.slot].Load()-c.op.ticket) >= 0
}

// waitForTurn returns the time that it has waited.
func (c *poolClient) waitForTurn() (waitedNs float64) {
	for i := 0; c.selectTicket(i); i++ {
		if !c.isItsTurn() {
			waitedNs += c.waitForEarlier()
		}
	}
	return waitedNs
}

func (c *poolClient) endTurn() {
	for i := 0; c.selectTicket(i); i++ {
		c.pool.completeInOrder(c.op.slot)
	}
}

func (c *poolClient) waitForEarlier() float64 {
	p := c.pool
	c.sleptStartNs = p.startNs.Load()
	beganNs := p.readClock()
	p.mutex.Lock()
	count := p.getOrderedCount(c.op.slot)
	p.ordered = append(p.ordered, c)
	count.Add(1)
	for !c.isItsTurn() {
		c.signal.Wait()
	}
	count.Add(-1)
	p.ordered = slices.DeleteFunc(p.ordered, func(each *poolClient) bool { return each == c })
	p.mutex.Unlock()
	waitedNs := p.readClock() - beganNs
	c.lane.orderedNs.Store(c.lane.orderedNs.Load() + waitedNs)
	return waitedNs
}

func (p *clientPool) getOrderedCount(slot uint32) *atomic.Int32 {
	return &p.orderedCounts[int(slot)%len(p.orderedCounts)]
}

func (p *clientPool) completeInOrder(slot uint32) {
	completed := p.completed[slot].Add(1)
	if p.getOrderedCount(slot).Load() == 0 {
		return
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, c := range p.ordered {
		if c.op.slot == slot && c.op.ticket == completed {
			c.signal.Signal()
		}
	}
}

func (c *poolClient) publishResult(status float64) {
	p, r := c.pool, c.result
	hasFailed := status < Absent
	if hasFailed {
		message, _, _ := bytes.Cut(c.buffer[:messageBytes], []byte{0})
		c.keepResponse(message)
	} else if status >= 0 && r.tag&(actionMask|flagDetails|flagExtended) == actionGet|flagDetails {
		c.keepResponse(c.buffer[:int(status)])
	}
	r.status, r.size = int32(min(status, 0)), resultBytes
	if hasFailed || r.tag&flagDetails != 0 {
		r.size += detailsBytes + alignTo8(r.keyBytes+r.valueBytes) + alignTo8(r.responseBytes)
	}
	progress := c.lane.progress.Load()
	written := uint32(progress) + r.size
	c.lane.progress.Store((progress>>32+uint64(c.op.size))<<32 | uint64(written))
	head := p.head.Load()
	isLast := head&headClosed != 0 || head&headPosition == p.tail.Load()
	isHalfFull := written-c.lane.read.Load() > p.laneBytes/2
	if isLast || isHalfFull || hasFailed || c.op.tag&flagUrgent != 0 {
		p.ringBell()
	}
}
