# Measures the profiles of three LSM trees with one client and no syncs, to choose those of the
# published experiments. Each engine has its own parts, so that its profiles run close together.
#
# The fastest profile or combination is used if it gains at least 5 % over the defaults. The runs
# are few and short, so a gain below 20 % may be chance.
#
# Gets from the device take the profiles of YCSB C, but keep their compression. There Badger needs
# `small-memtables`, because its defaults exceed the memory limit. Its `no-compression` and the
# profiles of the B-trees are meant for such data, and were not screened.
title: The profiles of three LSM trees
repeat: 3
load: { clients: 1 }
cache: 64MiB
parts:
  ycsb-rocksdb: &ycsb
    workload:
      name: [workloada, workloade]
      sequence: true
      records: 200k
      time: 2s
      warmup: 10k
    engine: &rocksdb
      - rocksdb-native
      - as: rocksdb.large-blocks
        name: rocksdb-native
        options: block_based_table_factory.block_size=16384
      - { as: rocksdb.no-compression, name: rocksdb-native, options: compression=kNoCompression }
      - as: rocksdb.point-lookups
        name: rocksdb-native
        options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02
      - as: rocksdb.point-lookups.no-compression
        name: rocksdb-native
        options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02;compression=kNoCompression
      - as: rocksdb.large-blocks.no-compression
        name: rocksdb-native
        options: block_based_table_factory.block_size=16384;compression=kNoCompression
  ycsb-pebble:
    <<: *ycsb
    engine: &pebble
      - pebble
      - { as: pebble.large-blocks, name: pebble, blockBytes: 32KiB }
      - { as: pebble.no-compression, name: pebble, compression: false }
      - as: pebble.large-blocks.no-compression
        name: pebble
        blockBytes: 32KiB
        compression: false
  ycsb-fjall:
    <<: *ycsb
    engine: &fjall
      - fjall
      - { as: fjall.large-blocks, name: fjall, blockBytes: 16KiB }
      - { as: fjall.no-compression, name: fjall, compression: none, journalCompression: false }
      - { as: fjall.point-lookups, name: fjall, hashIndexPercent: 100, expectHits: true }
      - as: fjall.large-blocks.no-compression
        name: fjall
        blockBytes: 16KiB
        compression: none
        journalCompression: false

  reads-rocksdb: &reads
    workload: { name: workloadc, records: 200k, time: 1500ms, warmup: 60k }
    engine: *rocksdb
  reads-pebble: { <<: *reads, engine: *pebble }
  reads-fjall: { <<: *reads, engine: *fjall }
