# results:publish runs this file with GOMAXPROCS=128. With Go's default, no more clients of Badger
# and bbolt than there are cores can wait for the device, and Pebble is slower too.
title: Gets, with data three and a half times the memory
repeat: 4
engine:
  - as: rocksdb.point-lookups
    name: rocksdb-native
    statistics: false
    options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02
  - pebble
  - as: badger.small-memtables.no-compression
    name: badger
    memtableBytes: 2MiB
    compression: none
  - { as: fjall.point-lookups, name: fjall, hashIndexPercent: 100, expectHits: true }
  - { as: lmdb.no-read-ahead, name: lmdb-native, readAhead: false }
  - { as: bbolt.append, name: bbolt, fillPercent: 90 }
  - redb
  - { as: sqlite.rowid.exclusive, name: sqlite-native, rowid: "on", exclusive: true }
cache: 64MiB
memory: 400MiB
# Rising keys are loaded in order. In random order, a B-tree would take minutes to load.
workload:
  name: readrandom
  keyShape: rising
  records: 2M
  value: 700
  compressionRatio: 1 # so that the page cache holds the same share of each store
  time: 4s
  warmupTime: 2s
load: { clients: 16 }
