title: Synced commits of one random key, from 16 clients
repeat: 4
durability: group
cache: 64MiB
load: { clients: 16 }
# RocksDB recycles its logs only after a few flushes, which the warm-up must include.
workload:
  name: mix
  records: 200k
  value: 400
  time: 15s
  warmupTime: 5s
  properties: { readproportion: 0, updateproportion: 1, skew: 0 }
engine:
  - as: rocksdb.large-memtables.no-compression.recycled-logs
    name: rocksdb-native
    statistics: false
    options: write_buffer_size=25165824;compression=kNoCompression;recycle_log_file_num=4
  - pebble
  - badger
  - { as: fjall.no-compression, name: fjall, compression: none, journalCompression: false }
  - lmdb-native
  - { as: bbolt.short-batch, name: bbolt, batchDelayMicros: 500 }
  - redb
  - sqlite-native
