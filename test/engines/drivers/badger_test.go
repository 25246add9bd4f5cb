// go.test.ts runs this within the driver's package, because only there can a collection be placed
// between the two steps of a get.

package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

var (
	keptKey   = []byte("kept")
	keptValue = bytes.Repeat([]byte("v"), 100)
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// openWithValue leaves the value of keptKey in the first file of the value log.
func openWithValue(t *testing.T) (e *engine, firstFile string) {
	dir := t.TempDir()
	store, err := open(Config{Dir: dir, CacheBytes: 1 << 20, Settings: map[string]string{
		"compression": "none", "largeValueBytes": "64", "valueLogFileBytes": "1048576",
		"compactions": "2", "level0Tables": "1", "blockBytes": "4096", "verifyChecksums": "true",
		"collectValueLog": "true",
	}})
	must(err)
	t.Cleanup(func() { must(store.Close()) })
	must(store.Apply([]Write{{Key: keptKey, Value: keptValue}}, false))
	return store.(*engine), filepath.Join(dir, "000001.vlog")
}

func overwrite(e *engine) {
	writes := make([]Write, 250)
	for i := range writes {
		writes[i] = Write{Key: []byte{byte(i)}, Value: keptValue}
	}
	must(e.Apply(writes, false))
}

func TestGetFindsAValueThatIsCollectedMeanwhile(t *testing.T) {
	e, firstFile := openWithValue(t)
	// Badger keeps what a transaction can see, so the garbage must be older than the get. It is too
	// little to fill a memtable, and so is not yet found by a compaction.
	for range 35 {
		overwrite(e)
	}
	v := view{e.db.NewTransaction(false)}
	defer v.Close()
	item, err := v.txn.Get(keptKey)
	must(err)
	if _, err := os.Stat(firstFile); err != nil {
		t.Fatal("the file was collected too early")
	}
	for ; err == nil; _, err = os.Stat(firstFile) {
		overwrite(e)
		time.Sleep(time.Millisecond)
	}
	into := make([]byte, 1000)
	length, err := v.readValue(item, into)
	if err != nil || !bytes.Equal(into[:length], keptValue) {
		t.Fatalf("the get returned %q and the error %v", into[:length], err)
	}
}

func TestGetReportsADamagedValue(t *testing.T) {
	e, firstFile := openWithValue(t)
	file, err := os.OpenFile(firstFile, os.O_WRONLY, 0)
	must(err)
	defer file.Close()
	// The value begins within the first 50 bytes.
	_, err = file.WriteAt([]byte("damage"), 60)
	must(err)
	if _, err := e.Get(keptKey, make([]byte, 1000)); !errors.Is(err, ErrCorruption) {
		t.Fatalf("the get returned the error %v", err)
	}
}
