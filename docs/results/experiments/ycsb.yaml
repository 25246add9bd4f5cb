title: YCSB A to F, with data three times the cache
repeat: 4
cache: 64MiB
load: { clients: 1 }
parts:
  updates:
    workload: &updates
      name: [workloada, workloadf]
      sequence: true
      records: 200k
      time: 3s
      warmup: 50k
    engine:
      - lsm
      - { as: rocksdb.no-compression, name: rocksdb-native, options: compression=kNoCompression }
      - as: pebble.large-blocks.no-compression
        name: pebble
        blockBytes: 32KiB
        compression: false
      - &fjall { as: fjall.point-lookups, name: fjall, hashIndexPercent: 100, expectHits: true }
      - lmdb-native
  reads:
    # D comes last, because a workload after its inserts would need a newly loaded store.
    workload: { <<: *updates, name: [workloadb, workloadc, workloadd], warmup: 100k }
    engine:
      - lsm
      - as: rocksdb.point-lookups.no-compression
        name: rocksdb-native
        options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02;compression=kNoCompression
      - pebble
      - *fjall
      - lmdb-native
  scans:
    workload: { name: workloade, records: 200k, time: 3s, warmup: 10k }
    engine:
      - lsm
      - as: rocksdb.large-blocks.no-compression
        name: rocksdb-native
        options: block_based_table_factory.block_size=16384;compression=kNoCompression
      - as: pebble.large-blocks.no-compression
        name: pebble
        blockBytes: 32KiB
        compression: false
      - as: fjall.large-blocks.no-compression
        name: fjall
        blockBytes: 16KiB
        compression: none
        journalCompression: false
      - lmdb-native
