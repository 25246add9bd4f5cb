title: YCSB A to F, with data three times the cache, in about equal memory
repeat: 5
cache: 64MiB
load: { clients: 1 }
parts:
  updates:
    workload: &updates { name: [workloada, workloadf], sequence: true, records: 200k, time: 5s }
    engine:
      - lsm
      - as: rocksdb.point-lookups.large-blocks.no-compression
        name: rocksdb-native
        options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02;block_based_table_factory.block_size=16384;compression=kNoCompression
      - as: pebble.large-blocks.large-memtables
        name: pebble
        blockBytes: 32KiB
        memtableBytes: 24MiB
      - fjall
      - lmdb-native
      - "null"
  reads:
    # D comes last, because a workload after its inserts would need a newly loaded store.
    workload: { <<: *updates, name: [workloadb, workloadc, workloadd] }
    engine:
      - lsm
      - as: rocksdb.point-lookups
        name: rocksdb-native
        options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02
      - pebble
      - { as: fjall.point-lookups, name: fjall, hashIndexPercent: 100, expectHits: true }
      - lmdb-native
      - "null"
  scans:
    workload: { name: workloade, records: 200k, time: 5s }
    engine:
      - lsm
      - as: rocksdb.large-blocks
        name: rocksdb-native
        options: block_based_table_factory.block_size=16384
      - { as: pebble.large-blocks, name: pebble, blockBytes: 32KiB }
      - {
          as: fjall.large-blocks.small-memtables,
          name: fjall,
          blockBytes: 16KiB,
          memtableBytes: 4MiB,
        }
      - lmdb-native
      - "null"
