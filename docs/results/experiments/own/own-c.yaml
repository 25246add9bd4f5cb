title: Our engines in YCSB C, on three times the cache, all in the page cache
repeat: 4
durability: os
cache: 64MiB
load: { clients: 1 }
workload: { name: workloadc, records: 200k, time: 4s, warmupTime: 2s }
engine:
  - lsm
  - hashlog
  - memory
  - as: rocksdb.point-lookups.no-compression
    name: rocksdb-native
    statistics: false
    options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02;compression=kNoCompression
  - { as: fjall.point-lookups, name: fjall, hashIndexPercent: 100, expectHits: true }
  - lmdb-native
