// The starter in Go behind a mutex, with the settings and the counters of driver.c. The test
// renames the starter's `open` and `description`. With `stale`, all gets are stale.

package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
	"unsafe"
)

const integer = `{"kind": "integer", "default": 0, "min": 0, "max": 1000000, "meaning": "a fault"}`

const description = `{"name": "planted", "description": "a test", "version": "1", "runtime": "go",
  "supports": {"maxKeyBytes": 100, "threads": "all", "snapshot": true},
  "settings": {"writeUs": ` + integer + `, "gather": ` + integer + `, "blockAt": ` + integer + `,
    "failEvery": ` + integer + `, "stale": ` + integer + `, "endAfter": ` + integer + `,
    "failAfter": ` + integer + `, "dropsLast": ` + integer + `, "reverses": ` + integer + `,
    "overruns": ` + integer + `, "forwards": ` + integer + `, "hides": ` + integer + `}}`

type planted struct {
	Store
	mutex                                  sync.Mutex
	settings                               map[string]int
	old                                    map[string][]byte
	puts, batches, writers, writersMax     int
	cursors, scanned, reads                int
	snapshots, openSnapshots, snapshotGets int
	// The buffer of the last write, and how often the next write came from that client too.
	lastWriter *byte
	repeats    int
}

func open(config Config) (Store, error) {
	inner, err := openStarter(config)
	p := &planted{Store: inner, settings: map[string]int{}, old: map[string][]byte{}}
	for name, text := range config.Settings {
		p.settings[name], _ = strconv.Atoi(text)
	}
	return p, err
}

func (p *planted) Get(key, into []byte) (int, error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.reads++
	if every := p.settings["hides"]; every > 0 && p.reads%every == 0 {
		return Absent, nil
	}
	if old, ok := p.old[string(key)]; ok {
		return copy(into, old), nil
	}
	return p.Store.Get(key, into)
}

// A plantedSnapshot is only counted, and reads the current state.
type plantedSnapshot struct{ *planted }

func (p *planted) count(counter *int, change int) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	*counter += change
}

func (p *planted) Snapshot() (Reader, error) {
	p.count(&p.snapshots, 1)
	p.count(&p.openSnapshots, 1)
	return plantedSnapshot{p}, nil
}

func (s plantedSnapshot) Get(key, into []byte) (int, error) {
	s.count(&s.snapshotGets, 1)
	return s.planted.Get(key, into)
}

func (s plantedSnapshot) Close() error {
	s.count(&s.openSnapshots, -1)
	return nil
}

func (p *planted) Scan(bounds Range) (Cursor, error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.cursors++
	if p.settings["overruns"] > 0 {
		bounds.Upper = nil
	}
	bounds.Reverse = bounds.Reverse && p.settings["forwards"] == 0
	inner, err := p.Store.Scan(bounds)
	return plantedCursor{inner, p}, err
}

type plantedCursor struct {
	Cursor
	store *planted
}

func (c plantedCursor) Next() (key, value []byte, err error) {
	p := c.store
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if limit := p.settings["endAfter"]; limit > 0 && p.scanned >= limit {
		return nil, nil, io.EOF
	}
	if limit := p.settings["failAfter"]; limit > 0 && p.scanned >= limit {
		return nil, nil, errors.New("planted")
	}
	p.scanned++
	return c.Cursor.Next()
}

func (c plantedCursor) Close() error {
	c.store.mutex.Lock()
	defer c.store.mutex.Unlock()
	c.store.cursors--
	return c.Cursor.Close()
}

func (p *planted) sleep(duration time.Duration) {
	p.mutex.Unlock()
	if duration > 0 && duration < time.Millisecond {
		// In an idle runtime, time.Sleep takes at least a millisecond.
		timeout := syscall.NsecToTimeval(duration.Nanoseconds())
		syscall.Select(0, nil, nil, nil, &timeout)
	} else {
		time.Sleep(duration)
	}
	p.mutex.Lock()
}

func (p *planted) Apply(writes []Write, sync bool) error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	var number int
	if len(writes) == 1 {
		p.puts++
		number = p.puts
	} else {
		p.batches++
		number = -p.batches
	}
	writer := unsafe.SliceData(writes[0].Key)
	if writer == p.lastWriter {
		p.repeats++
	}
	p.lastWriter = writer
	p.writers++
	p.writersMax = max(p.writersMax, p.writers)
	for p.puts+p.batches < p.settings["gather"] || number == p.settings["blockAt"] {
		p.sleep(time.Millisecond)
	}
	p.sleep(time.Duration(p.settings["writeUs"]) * time.Microsecond)
	p.writers--
	if every := p.settings["failEvery"]; every > 0 && number%every == 0 {
		return fmt.Errorf("planted: %w", syscall.ENOSPC)
	}
	key := string(writes[0].Key)
	if old, ok := p.Store.(*engine).values[key]; ok && p.settings["stale"] > 0 {
		p.old[key] = old
	}
	if p.settings["dropsLast"] > 0 && len(writes) > 1 {
		writes = writes[:len(writes)-1]
	}
	if p.settings["reverses"] > 0 {
		slices.Reverse(writes)
	}
	return p.Store.Apply(writes, sync)
}

func (p *planted) Stats() (map[string]any, error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	counters := map[string]int{"puts": p.puts, "batches": p.batches, "writersMax": p.writersMax}
	counters["violations"], counters["cursors"] = 0, p.cursors
	counters["getManys"], counters["snapshotGets"] = 0, p.snapshotGets
	counters["snapshots"], counters["openSnapshots"] = p.snapshots, p.openSnapshots
	counters["repeats"] = p.repeats
	return map[string]any{"recovery": counters}, nil
}
