title: A synced queue whose consumers scan from the first key
repeat: 4
durability: group
cache: 64MiB
load: { clients: 16 }
workload:
  name: queue
  records: 200k
  value: 400
  time: 15s
  warmupTime: 2s
  properties: { peekbehind: 1000000000 }
engine:
  - as: rocksdb.tombstones.no-compression.recycled-logs
    name: rocksdb-native
    statistics: false
    options: memtable_op_scan_flush_trigger=1000;min_tombstones_for_range_conversion=100;compression=kNoCompression;recycle_log_file_num=4
  - pebble
  - badger
  - { as: fjall.no-compression, name: fjall, compression: none, journalCompression: false }
  - lmdb-native
  - { as: bbolt.short-batch, name: bbolt, batchDelayMicros: 500 }
  - redb
  - sqlite-native
