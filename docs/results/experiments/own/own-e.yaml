title: Our engines in YCSB E, with data three times the cache
repeat: 4
durability: os
cache: 64MiB
load: { clients: 1 }
workload: { name: workloade, records: 200k, time: 15s, warmupTime: 2s }
engine:
  - lsm
  - hashlog
  - memory
  - as: rocksdb.large-blocks.no-compression
    name: rocksdb-native
    statistics: false
    options: block_based_table_factory.block_size=16384;compression=kNoCompression
  - lmdb-native
