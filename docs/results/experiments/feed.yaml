title: Scans of a feed and synced inserts, from 16 clients
repeat: 4
engine:
  - lsm
  - as: rocksdb.large-memtables.no-compression
    name: rocksdb-native
    options: write_buffer_size=25165824;compression=kNoCompression
  - pebble
  - { as: badger.no-compression, name: badger, compression: none }
  - fjall
  - lmdb-native
  - { as: bbolt.short-batch, name: bbolt, batchDelayMicros: 500 }
  - redb
  - sqlite-native
durability: group
cache: 64MiB
workload: { name: feed, records: 200k, value: 400, time: 4s, warmup: 10k }
load: { clients: 16 }
