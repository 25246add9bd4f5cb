title: YCSB A with unsynced writes, on three times the cache, all in the page cache
repeat: 4
durability: os
cache: 64MiB
load: { clients: 1 }
workload: { name: workloada, records: 200k, time: 15s, warmupTime: 2s }
engine:
  - as: rocksdb.no-compression
    name: rocksdb-native
    statistics: false
    options: compression=kNoCompression
  - { as: pebble.large-blocks.no-compression, name: pebble, blockBytes: 32KiB, compression: false }
  - { as: badger.no-compression, name: badger, compression: none }
  - { as: fjall.point-lookups, name: fjall, hashIndexPercent: 100, expectHits: true }
  - lmdb-native
  - bbolt
  - redb
  - as: sqlite.exclusive.rare-checkpoints
    name: sqlite-native
    exclusive: true
    checkpointBytes: 40000KiB
