// The size of bbolt's memory map.
//
// To map a larger file, a writer waits for all readers, which may be cursors of its own thread
// (bbolt's README.md, "Transactions"). So the map has its final size from the start.

package main

import (
	"sync"
	"sync/atomic"
	"syscall"

	bolt "go.etcd.io/bbolt"
)

const (
	// A commit adds less than this to the file, since a batch has at most 1 GiB.
	commitBytesMax = 16 << 30
	mapBytesMin    = 16 << 20
)

var (
	// The search of one thread would take the addresses that another has found.
	openMutex      sync.Mutex
	openStoreCount atomic.Int64
)

func hasFreeAddresses(bytes int) bool {
	const flags = syscall.MAP_PRIVATE | syscall.MAP_ANON
	memory, err := syscall.Mmap(-1, 0, bytes, syscall.PROT_NONE, flags)
	return err == nil && syscall.Munmap(memory) == nil
}

// An ARM kernel with 39-bit addresses gives a process only 512 GiB, and `ulimit -v` may give it
// less. If the map does not fit, the nth open store takes at most 1/4n of the free addresses, as
// in the driver of LMDB, so that many stores still leave enough for the rest of the process.
func chooseMapBytes(storeBytesMax int) int {
	bytes := storeBytesMax + commitBytesMax
	if hasFreeAddresses(bytes) {
		return bytes
	}
	storeCount := int(openStoreCount.Load()) + 1
	for bytes > mapBytesMin && !hasFreeAddresses(4*storeCount*bytes) {
		bytes /= 2
	}
	return bytes
}

// openMapped sets the size of the map in the options, and opens the store.
func openMapped(path string, options *bolt.Options, storeBytesMax int64) (*bolt.DB, error) {
	openMutex.Lock()
	defer openMutex.Unlock()
	options.InitialMmapSize = chooseMapBytes(int(storeBytesMax))
	db, err := bolt.Open(path, 0o666, options)
	if err == nil {
		openStoreCount.Add(1)
	}
	return db, err
}

func closeMapped(db *bolt.DB) error {
	openStoreCount.Add(-1)
	return db.Close()
}

// findStoreBytesMax returns the size up to which a store leaves space in its map for a commit.
func findStoreBytesMax(mapBytes int) int64 {
	return int64(max(mapBytes-commitBytesMax, mapBytes/2))
}
