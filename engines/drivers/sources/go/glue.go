// The glue between ringbench_driver.h, whose rules apply here, and an engine in Go. It needs no
// changes. Another file of the package defines the engine:
//
//	const description = `{"name": ..., "description": ..., "version": ..., "runtime": "go"}`
//	func open(config Config) (Store, error)
//
// Slices that the engine receives are ringbench's memory, and last only until the call returns. A
// panic in a call becomes an error, but one in the engine's own goroutines ends the process.
package main

import "C"

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"unsafe"
)

// Config has the arguments of rb_open.
type Config struct {
	Dir            string
	Settings       map[string]string
	CacheBytes     int64
	StrictRecovery bool
	// Every write will be synced.
	Synced bool
	// RB_OPEN_SCRATCH and RB_OPEN_BUFFERED.
	Scratch, Buffered bool
}

// Reader reads one state of a store. Close is called last.
type Reader interface {
	// Get copies the value to `into` and returns its length, or Absent. The key overlaps `into`.
	Get(key, into []byte) (int, error)
	// Scan opens a cursor that does not see later writes.
	Scan(bounds Range) (Cursor, error)
	Close() error
}

// Store is an open engine. With `supports.threads`, its methods are called concurrently.
type Store interface {
	Reader
	// Apply applies the writes in order and atomically. They must survive `kill -9`, and with
	// `sync` also a loss of power.
	Apply(writes []Write, sync bool) error
	// Sync makes all earlier writes survive a loss of power.
	Sync() error
}

// A Store may also implement these.
type (
	// Snapshotter is for `supports.snapshot`.
	Snapshotter interface{ Snapshot() (Reader, error) }
	// Compacter is for `supports.compact`.
	Compacter interface{ Compact() error }
	// Reporter returns fields of `EngineStats`.
	Reporter interface {
		Stats() (map[string]any, error)
	}
	// Exporter is for `exportExtension`.
	Exporter interface{ Export() string }
	// DirectWriter serves the native loop, if Apply does more than call the engine's own API.
	DirectWriter interface {
		PutEach(records iter.Seq2[[]byte, []byte]) error
	}
)

// Write is a put or a delete.
type Write struct {
	Key, Value []byte
	Delete     bool
}

// Range has the keys from Lower, inclusive, to Upper, exclusive. A nil bound does not limit it.
type Range struct {
	Lower, Upper      []byte
	Reverse, KeysOnly bool
}

// Cursor iterates over a Range.
type Cursor interface {
	// Next returns a record that lasts until the next call, or io.EOF from the end on.
	Next() (key, value []byte, err error)
	Close() error
}

// Absent is the length of the value of a missing key.
const Absent = -1

// An error that wraps one of these gets the matching code in ringbench.
var (
	ErrCorruption = errors.New("corrupt data")
	ErrSetting    = errors.New("invalid setting")
	ErrLimit      = errors.New("limit exceeded")
)

// Go's collector lets the heap grow to twice its live size, and knows nothing of a control group
// (https://go.dev/doc/gc-guide#Memory_limit). A service would set GOMEMLIMIT, so this library does
// the same with ringbench's limit, less what Node has taken so far and may still need.
func init() {
	limitBytes, err := strconv.ParseInt(os.Getenv("RINGBENCH_MEMORY_BYTES"), 10, 64)
	if err != nil || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	status, _ := os.ReadFile("/proc/self/status")
	_, field, _ := strings.Cut(string(status), "RssAnon:")
	var harnessKiB int64
	if _, err := fmt.Sscan(field, &harnessKiB); err == nil {
		const headroomBytes = 32 << 20
		debug.SetMemoryLimit(max(limitBytes/4, limitBytes-harnessKiB<<10-headroomBytes))
	}
}

// A library never runs main. The reference only makes the linker keep the description.
func main() { print("ringbench-driver/1 " + description + "\x00") }

const chunkBytes = 65536

// A session belongs to one thread, so it needs no lock.
type session struct {
	store     Store
	isFirst   bool
	buffer    []byte
	writes    []Write
	cursors   handles[Cursor]
	snapshots handles[Reader]
}

// C must not keep Go pointers, so a handle is an index plus 1. A cgo.Handle would cost a look-up
// in a map for each call.
var sessions [16384]atomic.Pointer[session]

func findSession(handle float64) *session { return sessions[int(handle)-1].Load() }

func (s *session) register() float64 {
	for i := range sessions {
		if sessions[i].CompareAndSwap(nil, s) {
			return float64(i + 1)
		}
	}
	return s.answer(0, fmt.Errorf("%w: %d sessions are open", ErrLimit, len(sessions)))
}

type handles[T io.Closer] struct {
	items []T
	free  []int
}

func (h *handles[T]) add(item T) int {
	if last := len(h.free) - 1; last >= 0 {
		index := h.free[last]
		h.items[index], h.free = item, h.free[:last]
		return index + 1
	}
	h.items = append(h.items, item)
	return len(h.items)
}

func (h *handles[T]) close(handle int) error {
	item := h.items[handle-1]
	h.items[handle-1], h.free = *new(T), append(h.free, handle-1)
	return item.Close()
}

func (h *handles[T]) closeAll() (err error) {
	for i, item := range h.items {
		if any(item) != nil {
			err = errors.Join(err, h.close(i+1))
		}
	}
	return err
}

// answer returns the result, or the code of the error, whose message it leaves in the buffer.
func (s *session) answer(result int, err error) float64 {
	if err == nil {
		return float64(result)
	}
	s.buffer[copy(s.buffer[:chunkBytes-1], err.Error())] = 0
	switch {
	case errors.Is(err, ErrCorruption):
		return -3
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return -4
	case errors.Is(err, ErrSetting):
		return -5
	case errors.Is(err, ErrLimit):
		return -6
	}
	return -2
}

// catch, when deferred, turns a panic into the result of the call.
func (s *session) catch(result *float64) {
	if cause := recover(); cause != nil {
		*result = s.answer(0, convertPanic(cause))
	}
}

func convertPanic(cause any) error {
	if err, ok := cause.(error); ok {
		return fmt.Errorf("panic: %w", err)
	}
	return fmt.Errorf("panic: %v", cause)
}

func (s *session) findReader(snapshot float64) Reader {
	if snapshot == 0 {
		return s.store
	}
	return s.snapshots.items[int(snapshot)-1]
}

//export rb_open
func rb_open(
	dir, settings *C.char, cacheBytes, flags float64, buffer *byte, bufferBytes float64,
) (result float64) {
	s := &session{isFirst: true, buffer: unsafe.Slice(buffer, int(bufferBytes))}
	defer s.catch(&result)
	config := Config{
		Dir:            C.GoString(dir),
		Settings:       map[string]string{},
		CacheBytes:     int64(cacheBytes),
		StrictRecovery: int(flags)&1 != 0,
		Synced:         int(flags)&2 != 0,
		Scratch:        int(flags)&4 != 0,
		Buffered:       int(flags)&8 != 0,
	}
	for *settings != 0 {
		setting := C.GoString(settings)
		name, value, _ := strings.Cut(setting, "=")
		config.Settings[name] = value
		settings = (*C.char)(unsafe.Add(unsafe.Pointer(settings), len(setting)+1))
	}
	var err error
	if s.store, err = open(config); err != nil {
		return s.answer(0, err)
	}
	if result = s.register(); result < 0 {
		s.store.Close()
	}
	return result
}

//export rb_attach
func rb_attach(first float64, buffer *byte, bufferBytes float64) (result float64) {
	s := &session{buffer: unsafe.Slice(buffer, int(bufferBytes))}
	defer s.catch(&result)
	s.store = findSession(first).store
	return s.register()
}

//export rb_close
func rb_close(handle float64) (result float64) {
	s := sessions[int(handle)-1].Swap(nil)
	defer s.catch(&result)
	if !s.isFirst {
		return 0
	}
	var err error
	for i := range sessions {
		if dead := sessions[i].Load(); dead != nil && dead.store == s.store {
			sessions[i].Store(nil)
			err = errors.Join(err, dead.cursors.closeAll(), dead.snapshots.closeAll())
		}
	}
	return s.answer(0, errors.Join(err, s.store.Close()))
}

//export rb_get
func rb_get(handle, keyBytes, snapshot float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	return s.answer(s.findReader(snapshot).Get(s.buffer[:int(keyBytes)], s.buffer))
}

//export rb_put
func rb_put(handle, keyBytes, valueBytes, sync float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	key, rest := s.buffer[:int(keyBytes)], s.buffer[int(keyBytes):]
	s.writes = append(s.writes[:0], Write{key, rest[:max(int(valueBytes), 0)], valueBytes < 0})
	return s.answer(0, s.store.Apply(s.writes, sync != 0))
}

//export rb_batch
func rb_batch(handle float64, bytes *byte, offsets *uint32, count, sync float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	s.writes = s.writes[:0]
	for at := range slices.Chunk(unsafe.Slice(offsets, 3*int(count)), 3) {
		write := Write{Key: unsafe.Slice(bytes, at[1])[at[0]:], Delete: at[2] == math.MaxUint32}
		if !write.Delete {
			write.Value = unsafe.Slice(bytes, at[2])[at[1]:]
		}
		s.writes = append(s.writes, write)
	}
	// Go may reuse the addresses once ringbench has freed them, and then follow these pointers.
	defer clear(s.writes)
	return s.answer(0, s.store.Apply(s.writes, sync != 0))
}

//export rb_seek
func rb_seek(handle, lowerBytes, upperBytes, flags, snapshot float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	bounds := Range{Reverse: int(flags)&1 != 0, KeysOnly: int(flags)&2 != 0}
	if lowerBytes > 0 {
		bounds.Lower = s.buffer[:int(lowerBytes)]
	}
	if upperBytes >= 0 {
		bounds.Upper = s.buffer[int(lowerBytes):int(lowerBytes+upperBytes)]
	}
	cursor, err := s.findReader(snapshot).Scan(bounds)
	if err != nil {
		return s.answer(0, err)
	}
	return float64(s.cursors.add(cursor))
}

//export rb_next
func rb_next(handle, cursorHandle, limit float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	cursor, buffer := s.cursors.items[int(cursorHandle)-1], s.buffer
	offsets := unsafe.Slice((*uint32)(unsafe.Pointer(&buffer[0])), 2*int(limit)+1)
	count, end := 0, 4*len(offsets)
	for offsets[0] = uint32(end); count < int(limit) && end < chunkBytes; count++ {
		key, value, err := cursor.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			return s.answer(0, err)
		} else if len(key)+len(value) > len(buffer)-end {
			return s.answer(0, fmt.Errorf("%w: a record is too long", ErrCorruption))
		}
		end += copy(buffer[end:], key)
		offsets[2*count+1] = uint32(end)
		end += copy(buffer[end:], value)
		offsets[2*count+2] = uint32(end)
	}
	return float64(count)
}

//export rb_end
func rb_end(handle, cursor float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	return s.answer(0, s.cursors.close(int(cursor)))
}

//export rb_sync
func rb_sync(handle float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	return s.answer(0, s.store.Sync())
}

//export rb_stats
func rb_stats(handle float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	stats := map[string]any{"gomaxprocs": runtime.GOMAXPROCS(0)}
	if reporter, ok := s.store.(Reporter); ok {
		own, err := reporter.Stats()
		if err != nil {
			return s.answer(0, err)
		}
		maps.Copy(stats, own)
	}
	text, err := json.Marshal(stats)
	return s.answer(copy(s.buffer, text), err)
}

//export rb_export
func rb_export(handle float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	return float64(copy(s.buffer, s.store.(Exporter).Export()))
}

//export rb_snapshot
func rb_snapshot(handle float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	snapshot, err := s.store.(Snapshotter).Snapshot()
	if err != nil {
		return s.answer(0, err)
	}
	return float64(s.snapshots.add(snapshot))
}

//export rb_release
func rb_release(handle, snapshot float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	return s.answer(0, s.snapshots.close(int(snapshot)))
}

//export rb_compact
func rb_compact(handle float64) (result float64) {
	s := findSession(handle)
	defer s.catch(&result)
	return s.answer(0, s.store.(Compacter).Compact())
}

// The goroutine of a call from C is locked to its thread, so each wait costs it two switches of
// threads. A program in Go does not pay for those, so the loop has an ordinary goroutine.
//
//export rb_loop
func rb_loop(handle, operation, count, records, seed float64) (result float64) {
	s := findSession(handle)
	keys := keyStream{state: uint32(seed), records: uint32(records)}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer s.catch(&result)
		result = s.answer(s.loop(int(operation), int(count), &keys))
	}()
	<-done
	return result
}

// keyStream yields the keys of rb_draw_key.
type keyStream struct {
	state, records uint32
	key            [16]byte
}

func (k *keyStream) next() []byte {
	k.state ^= k.state << 13
	k.state ^= k.state >> 17
	k.state ^= k.state << 5
	binary.BigEndian.PutUint64(k.key[:], uint64((k.state>>2)%k.records))
	copy(k.key[8:], "00000000")
	return k.key[:]
}

func (s *session) loop(operation, count int, keys *keyStream) (found int, err error) {
	const get, put, scan, fullScan = 0, 1, 2, 3
	writes := []Write{{Value: slices.Clone(s.buffer[:100])}}
	if writer, ok := s.store.(DirectWriter); ok && operation == put {
		return count, writer.PutEach(func(yield func(key, value []byte) bool) {
			for i := 0; i < count && yield(keys.next(), writes[0].Value); i++ {
			}
		})
	}
	for i := 0; i < count && err == nil; i++ {
		n := 1
		switch operation {
		case get:
			n, err = s.store.Get(keys.next(), s.buffer)
			n = min(n-Absent, 1)
		case put:
			writes[0].Key = keys.next()
			err = s.store.Apply(writes, false)
		case scan:
			n, err = s.copyRecords(keys.next(), 50)
		case fullScan:
			n, err = s.copyRecords(nil, math.MaxInt)
		}
		found += n
	}
	return found, err
}

func (s *session) copyRecords(lower []byte, limit int) (count int, err error) {
	cursor, err := s.store.Scan(Range{Lower: lower})
	if err != nil {
		return 0, err
	}
	defer cursor.Close()
	for ; count < limit; count++ {
		key, value, err := cursor.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			return 0, err
		}
		copy(s.buffer[copy(s.buffer, key):], value)
	}
	return count, nil
}
