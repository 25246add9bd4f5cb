title: Our engines in YCSB A, on three times the cache, all in the page cache
repeat: 4
durability: os
cache: 64MiB
# No engine reaches this limit, but it makes each run alone. A time slice would end with a sync,
# which slows LMDB's mapped writes by a third.
memory: 3200MiB
load: { clients: 1 }
workload: { name: workloada, records: 200k, time: 15s, warmupTime: 2s }
engine:
  - lsm
  - ./scripts/publish-results/unmapped-lsm.ts
  - hashlog
  - memory
  - as: rocksdb.no-compression
    name: rocksdb-native
    statistics: false
    options: compression=kNoCompression
  - lmdb-native
