title: Gets, with data four times the memory
repeat: 5
engine:
  - lsm
  - as: rocksdb.point-lookups
    name: rocksdb-native
    options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02
  - pebble
  - as: fjall.point-lookups.lz4
    name: fjall
    hashIndexPercent: 100
    expectHits: true
    compression: lz4
  - { as: lmdb.no-read-ahead, name: lmdb-native, readAhead: false }
  - hashlog
cache: 64MiB
memory: 400MiB
# The time must also suffice for the fill.
workload: { name: [fillbatch, readrandom], sequence: true, records: 4M, value: 400, time: 20s }
load: { clients: 1 }
