title: Our engines in YCSB E, on three times the cache, all in the page cache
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
  - { as: pebble.large-blocks.no-compression, name: pebble, blockBytes: 32KiB, compression: false }
  - lmdb-native
