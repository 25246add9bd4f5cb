title: 80 % reads and 20 % synced updates, from 16 clients
repeat: 5
engine:
  - lsm
  - as: rocksdb.point-lookups.no-compression
    name: rocksdb-native
    options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02;compression=kNoCompression
  - { as: pebble.no-compression, name: pebble, compression: false }
  - badger
  - { as: fjall.point-lookups, name: fjall, hashIndexPercent: 100, expectHits: true }
  - lmdb-native
  - { as: bbolt.short-batch, name: bbolt, batchDelayMicros: 500 }
  - redb
  - sqlite-native
  - "null"
durability: group
cache: 64MiB
workload:
  name: mix
  records: 200k
  value: 400
  time: 4s
  warmup: 10k
  properties: { readproportion: 0.8, updateproportion: 0.2, skew: 0 }
load: { clients: 16 }
