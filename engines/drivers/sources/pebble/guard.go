// Pebble ends the process when it cannot write its log or manifest, partly by panics that cannot be
// recovered (`rotateWAL` in db.go). So it never learns of a failed write. Instead the store halts,
// as if its process had crashed, and can be opened again. Its memory and descriptors are lost.
// Until then, frozen.go serves reads.
//
// Invariants:
//  I1. Once a store has halted, each goroutine that would change a file blocks forever. Only a
//      direct commit (writes.go) gets the error of its write to the log.
//  I2. Calls that may wait for such a goroutine are made through `run`, which can abandon them.

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"ringbench/drivers/pebble/store"
)

// guard is Pebble's file system and logger.
type guard struct {
	vfs.FS
	cause  atomic.Pointer[error]
	halted chan struct{}
	jobs   chan job
	// Changes to files hold it shared, so that `release` can wait for them.
	changes sync.RWMutex
	lock    io.Closer
	// Whether a log is synced when it is full.
	syncsFullLogs bool
	// Whether a direct commit, and so no other goroutine, is writing the log.
	isCallerWriting atomic.Bool
}

func newGuard(syncsFullLogs bool) *guard {
	g := &guard{FS: vfs.Default, syncsFullLogs: syncsFullLogs}
	g.halted, g.jobs = make(chan struct{}), make(chan job)
	return g
}

// halt returns false if the store had halted before.
func (g *guard) halt(cause error) bool {
	cause = fmt.Errorf("Pebble has stopped until the store is reopened: %w", classify(cause))
	if !g.cause.CompareAndSwap(nil, &cause) {
		return false
	}
	close(g.halted)
	return true
}

// check returns the error that halted the store, if any.
func (g *guard) check() error {
	if cause := g.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

func classify(err error) error {
	if err != nil && pebble.IsCorruptionError(err) {
		return fmt.Errorf("%w: %w", ErrCorruption, err)
	}
	return err
}

// run returns when the call does, or when the store halts.
func (g *guard) run(call func() error) error {
	if err := g.check(); err != nil {
		return err
	}
	next := job{call, make(chan error, 1)}
	select {
	case g.jobs <- next:
	default:
		go g.work(next)
	}
	select {
	case err := <-next.done:
		return classify(err)
	case <-g.halted:
		return g.check()
	}
}

type job struct {
	call func() error
	done chan error
}

// work stays for further jobs, because a new goroutine would have to grow its stack for each put.
func (g *guard) work(next job) {
	defer func() {
		if cause := recover(); cause != nil {
			g.halt(convertPanic(cause))
		}
	}()
	for ok := true; ok; next, ok = <-g.jobs {
		next.done <- next.call()
	}
}

// release ends the idle workers, and unlocks the folder even if the store has halted.
func (g *guard) release() {
	close(g.jobs)
	g.changes.Lock()
	defer g.changes.Unlock()
	if g.lock != nil {
		g.lock.Close()
	}
}

// onBackgroundError halts the store, because Pebble would retry forever while writes stall.
func (g *guard) onBackgroundError(err error) {
	if !g.halt(err) {
		select {}
	}
}

func (*guard) Infof(string, ...any)  {}
func (*guard) Errorf(string, ...any) {}

// Fatalf must not return. Reads do not use `run`, so they need a panic, which the glue catches.
func (g *guard) Fatalf(format string, args ...any) {
	g.halt(fmt.Errorf(format, args...))
	if bytes.Contains(debug.Stack(), []byte("\nmain.rb_")) {
		panic(g.check())
	}
	select {}
}

// change returns only if the action succeeds (I1).
func (g *guard) change(action func() error) error {
	if g.tryChange(action) != nil {
		select {}
	}
	return nil
}

// tryChange halts the store if the action fails.
func (g *guard) tryChange(action func() error) error {
	g.changes.RLock()
	defer g.changes.RUnlock()
	if err := g.check(); err != nil {
		return err
	}
	if err := action(); err != nil {
		g.halt(err)
		return g.check()
	}
	return nil
}

func (g *guard) Lock(path string) (lock io.Closer, err error) {
	if lock, err = g.FS.Lock(path); err == nil {
		g.lock = closeOnce(sync.OnceValue(lock.Close))
	}
	return g.lock, err
}

type closeOnce func() error

func (call closeOnce) Close() error { return call() }

func (g *guard) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return g.openFile(path, func() (vfs.File, error) { return g.FS.Create(path, category) })
}

func (g *guard) ReuseForWrite(old, path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	reuse := func() (vfs.File, error) { return g.FS.ReuseForWrite(old, path, category) }
	return g.openFile(path, reuse)
}

func (g *guard) OpenDir(path string) (vfs.File, error) {
	return g.openFile("", func() (vfs.File, error) { return g.FS.OpenDir(path) })
}

func (g *guard) Rename(old, path string) error {
	return g.change(func() error { return g.FS.Rename(old, path) })
}

func (g *guard) Remove(path string) (err error) {
	g.change(func() error {
		if err = g.FS.Remove(path); errors.Is(err, os.ErrNotExist) {
			return nil
		}
		return err
	})
	return err
}

func (g *guard) openFile(path string, open func() (vfs.File, error)) (vfs.File, error) {
	file := &guardedFile{guard: g, isLog: store.IsLog(path)}
	g.change(func() (err error) { file.File, err = open(); return err })
	return file, nil
}

type guardedFile struct {
	vfs.File
	guard *guard
	isLog bool
}

func (f *guardedFile) Write(data []byte) (int, error) {
	write := func() error { _, err := f.File.Write(data); return err }
	if f.isLog && f.guard.isCallerWriting.Load() {
		return len(data), f.guard.tryChange(write)
	}
	return len(data), f.guard.change(write)
}

func (f *guardedFile) Sync() error     { return f.guard.change(f.File.Sync) }
func (f *guardedFile) SyncData() error { return f.guard.change(f.File.SyncData) }

func (f *guardedFile) SyncTo(length int64) (isFull bool, _ error) {
	f.guard.change(func() (err error) { isFull, err = f.File.SyncTo(length); return err })
	return isFull, nil
}

// Close makes up for a sync that LogsWithoutSync has dropped. Pebble relies on it: it syncs only
// the newest log later, and refuses to open a store in which an older log has a torn end. Only
// a loss of power tears a full log, so a scratch store can leave this to the next flush.
func (f *guardedFile) Close() error {
	if f.isLog && f.guard.syncsFullLogs {
		f.SyncData()
	}
	return f.guard.change(f.File.Close)
}
