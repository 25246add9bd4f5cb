// Reads of a store that has halted, for example on a full disk. The halted instance cannot serve
// them: a blocked goroutine may hold its mutex, and its memtable may have the write that failed. So
// its files are opened again with `ReadOnly`, which replays the logs and writes nothing (open.go).

package main

import (
	"errors"
	"io"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

type frozenStore struct {
	once sync.Once
	// It is nil until the first read after a halt, and if the files cannot serve reads.
	engine *engine
}

// findReadable returns the instance that serves reads.
func (e *engine) findReadable() (*engine, error) {
	cause := e.guard.check()
	if cause == nil {
		return e, nil
	}
	e.frozen.once.Do(func() { e.frozen.engine = e.openFrozen(cause) })
	if e.frozen.engine == nil {
		return nil, cause
	}
	return e.frozen.engine, nil
}

func (e *engine) openFrozen(cause error) *engine {
	// At `memory`, the files lack the last acknowledged writes. Damage must remain an error.
	if e.config.Buffered || errors.Is(cause, ErrCorruption) || !errors.As(cause, new(syscall.Errno)) {
		return nil
	}
	// This waits for the changes that began before the halt. No later one is made (I1 of guard.go).
	e.guard.changes.Lock()
	defer e.guard.changes.Unlock()
	frozen := &engine{config: e.config, guard: newGuard(false)}
	frozen.guard.FS = lockedFS{vfs.Default}
	options := newOptions(e.config)
	frozen.addHooks(options)
	options.ReadOnly = true
	err := frozen.guard.run(func() (err error) {
		frozen.db, err = pebble.Open(e.config.Dir, options)
		return err
	})
	if err != nil {
		frozen.guard.release()
		return nil
	}
	return frozen
}

// lockedFS is for a folder whose lock the halted instance still holds.
type lockedFS struct{ vfs.FS }

func (lockedFS) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
