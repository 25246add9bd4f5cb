# The rate is below half of what the slowest engine reaches in mostly-reads.yaml.
title: 80 % reads and 20 % synced updates, at a fixed rate
repeat: 4
durability: group
cache: 64MiB
load: { clients: 16, rate: 3000 }
workload:
  name: mix
  records: 200k
  value: 400
  time: 15s
  warmupTime: 2s
  properties: { readproportion: 0.8, updateproportion: 0.2, skew: 0 }
engine:
  - as: rocksdb.point-lookups.no-compression
    name: rocksdb-native
    statistics: false
    options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02;compression=kNoCompression
  - { as: pebble.no-compression, name: pebble, compression: false }
  - badger
  - { as: fjall.point-lookups, name: fjall, hashIndexPercent: 100, expectHits: true }
  - lmdb-native
  - bbolt # at this rate, a batch would only delay each write
  - redb
  - sqlite-native
