// Runs the benchmarks of db_bench on Pebble, and prints results in db_bench's format, so that
// `ringbench engines --rival` can include them in its table. The program in ../rust does the same
// for other stores.
package main

import (
	"flag"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"strings"
)

const name = "pebble"

// settings holds the db_bench flags that apply to Pebble. Package flag rejects all others.
type settings struct {
	benchmarks       string
	db               string
	useExisting      bool
	num              int64
	reads            int64
	writes           int64
	deletes          int64
	keySize          int
	valueSize        int
	cacheSize        int64
	writeBufferSize  uint64
	levelBaseBytes   int64
	compressionRatio float64
	compressionType  string
	bloomBits        float64
	seed             uint64
	sync             bool
	seekNexts        int64
	histogram        bool
	tickSeconds      int
	// Seconds that overwrites, gets and seeks run for, instead of their number; 0 for no limit.
	duration         int64
	opsBetweenChecks int64
	// Fixed rate of puts, gets, seeks and deletes; 0 for none. db_bench does not have this flag.
	opsPerSec float64
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	var s settings
	flag.StringVar(&s.benchmarks, "benchmarks", "fillrandom,readrandom,readseq", "")
	flag.StringVar(&s.db, "db", os.TempDir()+"/ringbench-pebble", "data directory")
	flag.BoolVar(&s.useExisting, "use_existing_db", false, "")
	flag.Int64Var(&s.num, "num", 1_000_000, "keys")
	flag.Int64Var(&s.reads, "reads", -1, "")
	flag.Int64Var(&s.writes, "writes", -1, "")
	flag.Int64Var(&s.deletes, "deletes", -1, "")
	flag.Int64Var(&s.duration, "duration", 0, "seconds")
	flag.Int64Var(&s.opsBetweenChecks, "ops_between_duration_checks", 1000, "")
	flag.IntVar(&s.keySize, "key_size", 16, "")
	flag.IntVar(&s.valueSize, "value_size", 100, "")
	flag.Int64Var(&s.cacheSize, "cache_size", 32<<20, "")
	flag.Uint64Var(&s.writeBufferSize, "write_buffer_size", 64<<20, "")
	flag.Int64Var(&s.levelBaseBytes, "max_bytes_for_level_base", 0, "0 uses Pebble's default")
	flag.Float64Var(&s.compressionRatio, "compression_ratio", 0.5, "")
	flag.StringVar(&s.compressionType, "compression_type", "lz4", "none; any other value selects Snappy")
	flag.Float64Var(&s.bloomBits, "bloom_bits", 10, "")
	flag.Uint64Var(&s.seed, "seed", 1, "")
	flag.BoolVar(&s.sync, "sync", false, "")
	flag.Int64Var(&s.seekNexts, "seek_nexts", 0, "records that a seek returns")
	flag.BoolVar(&s.histogram, "histogram", false, "")
	flag.IntVar(&s.tickSeconds, "stats_interval_seconds", 0, "")
	flag.Float64Var(&s.opsPerSec, "ops_per_sec", 0, "0 runs at full speed")
	threads := flag.Int("threads", 1, "must be 1")
	disableWal := flag.Bool("disable_wal", false, "must be 0")
	flag.Int("stats_dump_period_sec", 0, "has no effect")
	version := flag.Bool("version", false, "")
	flag.Parse()
	if *version {
		fmt.Printf("%s version %s\n", name, pebbleVersion())
		fmt.Println("Supports: --ops_per_sec --duration")
		return nil
	}
	if *threads != 1 || *disableWal {
		return fmt.Errorf("%s supports only --threads=1 and --disable_wal=0", name)
	}
	if s.opsPerSec < 0 || math.IsNaN(s.opsPerSec) || math.IsInf(s.opsPerSec, 0) {
		return fmt.Errorf("--ops_per_sec must be a finite number of at least 0, got %g", s.opsPerSec)
	}
	s.num = max(s.num, 1)
	s.opsBetweenChecks = max(s.opsBetweenChecks, 1)
	s.keySize = max(s.keySize, 8)
	for _, count := range []*int64{&s.reads, &s.writes, &s.deletes} {
		if *count < 0 {
			*count = s.num
		}
	}
	return bench(&s)
}

// pebbleVersion returns the version of Pebble that this program was built with.
func pebbleVersion() string {
	info, _ := debug.ReadBuildInfo()
	for _, module := range info.Deps {
		if strings.Contains(module.Path, "cockroachdb/pebble") {
			return strings.TrimPrefix(module.Version, "v")
		}
	}
	return "unknown"
}
