# Measures the profiles of each rival under a service's load, to choose those of the published
# experiments. screening.yaml does the same for one client without syncs, and has the rule of choice.
#
# Commits of one key take the profiles of the queue. In YCSB A, Badger and SQLite take those of the
# unsynced queue. redb and LMDB have no profile for this load.
#
# RocksDB also has `recycle_log_file_num=4` wherever synced writes cause flushes. This screening is
# too short to show its gain.
title: The profiles of six engines, with 16 clients and synced writes
repeat: 1
durability: group
cache: 64MiB
load: { clients: 16 }
engine:
  - rocksdb-native
  - { as: rocksdb.no-compression, name: rocksdb-native, options: compression=kNoCompression }
  - as: rocksdb.point-lookups.no-compression
    name: rocksdb-native
    options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02;compression=kNoCompression
  - as: rocksdb.large-memtables.no-compression
    name: rocksdb-native
    options: write_buffer_size=25165824;compression=kNoCompression
  - pebble
  - { as: pebble.no-compression, name: pebble, compression: false }
  - { as: pebble.large-blocks.no-compression, name: pebble, blockBytes: 32KiB, compression: false }
  - as: pebble.large-memtables.no-compression
    name: pebble
    memtableBytes: 24MiB
    compression: false
  - badger
  - { as: badger.no-compression, name: badger, compression: none }
  - fjall
  - { as: fjall.no-compression, name: fjall, compression: none, journalCompression: false }
  - { as: fjall.point-lookups, name: fjall, hashIndexPercent: 100, expectHits: true }
  - bbolt
  - { as: bbolt.short-batch, name: bbolt, batchDelayMicros: 500 }
  - sqlite-native
  - { as: sqlite.rowid, name: sqlite-native, rowid: "on" }
  - as: sqlite.exclusive.rare-checkpoints
    name: sqlite-native
    exclusive: true
    checkpointBytes: 40000KiB
  - as: sqlite.rowid.exclusive.rare-checkpoints
    name: sqlite-native
    rowid: "on"
    exclusive: true
    checkpointBytes: 40000KiB
parts:
  mostly-reads:
    workload:
      name: mix
      records: 200k
      value: 400
      time: 2s
      warmup: 10k
      properties: { readproportion: 0.8, updateproportion: 0.2, skew: 0 }
  queue:
    workload: &queue { name: queue, records: 200k, value: 400, time: 2s, warmup: 1k }
  unsynced-queue:
    durability: os
    load: { clients: 1 }
    workload: *queue
