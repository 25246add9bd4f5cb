title: 80 % reads and 20 % synced updates, from 16 clients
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
  properties: { readproportion: 0.8, updateproportion: 0.2, skew: 0 }
engine:
  - as: rocksdb.point-lookups.no-compression.recycled-logs
    name: rocksdb-native
    statistics: false
    options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02;compression=kNoCompression;recycle_log_file_num=4
  - { as: pebble.no-compression, name: pebble, compression: false }
  - badger
  - { as: fjall.point-lookups, name: fjall, hashIndexPercent: 100, expectHits: true }
  - lmdb-native
  - { as: bbolt.short-batch, name: bbolt, batchDelayMicros: 500 }
  - redb
  - sqlite-native
