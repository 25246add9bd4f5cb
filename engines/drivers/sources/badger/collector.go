// Badger leaves the garbage collection of its value log to the program (docs/quickstart.md).
//
// Badger learns of garbage only in compactions, and never collects the newest file. So the files of
// the value log have 64 MiB instead of Badger's 1 GiB.

package main

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"
)

const (
	// This is the ratio that the comment of RunValueLogGC recommends.
	discardRatio = 0.5
	// This is the period of Badger's compactors. With the five minutes of its example, a benchmark
	// would end before it had paid for its garbage.
	collectionPeriod = 50 * time.Millisecond
	// A call that finds no file to rewrite takes microseconds.
	rewriteDurationMin = 5 * time.Millisecond
)

type collector struct {
	db *badger.DB
	// The start of the running collection, or nil.
	start          atomic.Pointer[time.Time]
	failure        atomic.Pointer[error]
	hasRewritten   atomic.Bool
	stopped, ended chan struct{}
}

// startCollector only counts the mapped writes, unless `collects` is true.
func startCollector(db *badger.DB, collects bool) *collector {
	c := &collector{db: db, stopped: make(chan struct{}), ended: make(chan struct{})}
	go func() {
		defer close(c.ended)
		for {
			select {
			case <-c.stopped:
				return
			case <-time.After(collectionPeriod):
			}
			countMappedWrites()
			if !collects {
				continue
			}
			if err := c.collect(); err != nil {
				c.failure.Store(&err)
				return
			}
		}
	}()
	return c
}

// collect rewrites files until none has enough garbage.
func (c *collector) collect() error {
	now := time.Now()
	c.start.Store(&now)
	defer c.start.Store(nil)
	for {
		if err := c.db.RunValueLogGC(discardRatio); errors.Is(err, badger.ErrNoRewrite) {
			return nil
		} else if err != nil {
			return fmt.Errorf("the garbage collection of the value log failed: %w", err)
		}
		c.hasRewritten.Store(true)
		select {
		case <-c.stopped:
			return nil
		default:
		}
	}
}

func (c *collector) isRewriting() bool {
	start := c.start.Load()
	return start != nil && time.Since(*start) > rewriteDurationMin
}

// check returns the error that has ended the collections. Later writes would be too cheap.
func (c *collector) check() error {
	if failure := c.failure.Load(); failure != nil {
		return *failure
	}
	return nil
}

func (c *collector) stop() error {
	close(c.stopped)
	<-c.ended
	return c.check()
}
