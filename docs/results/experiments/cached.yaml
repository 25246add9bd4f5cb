title: Gets, scans, puts and batches, with all data in the cache
repeat: 3
cache: 1GiB
load: { clients: 1 }
parts:
  single:
    engine: &all [lsm, rocksdb-native, pebble, fjall, lmdb-native, hashlog, memory, "null"]
    # The scan fills the cache for the benchmarks that follow it.
    workload:
      name: [fillbatch, compact, readseq, readrandom, readmissing, seekrandom, readseq]
      sequence: true
      records: &records 200k
      value: 100
  puts:
    engine: *all
    workload: { name: fillrandom, records: *records, value: 100 }
  # Single puts of redb would take most of the experiment's time.
  batches:
    engine: redb
    workload: { name: fillbatch, records: *records, value: 100 }
