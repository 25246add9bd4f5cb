# Measures the profiles of each rival, to choose those of the published experiments. Each engine
# has its own parts, so that its profiles alternate in time slices.
title: The profiles of three LSM trees
repeat: 2
load: { clients: 1 }
cache: 64MiB
parts:
  sustained-rocksdb: &sustained
    repeat: 1
    memory: 400MiB
    workload: { name: [fillbatch, overwrite], sequence: true, records: 4M, value: 400, time: 20s }
    engine:
      - rocksdb-native
      - &rocksdb-tiered
        as: rocksdb.tiered
        name: rocksdb-native
        options: compaction_style=kCompactionStyleUniversal
      - &rocksdb-blocks
        as: rocksdb.large-blocks
        name: rocksdb-native
        options: block_based_table_factory.block_size=16384
      - &rocksdb-plain {
          as: rocksdb.no-compression,
          name: rocksdb-native,
          options: compression=kNoCompression,
        }
      - { as: rocksdb.large-memtables, name: rocksdb-native, options: write_buffer_size=25165824 }
  sustained-pebble:
    <<: *sustained
    engine: &pebble
      - pebble
      - &pebble-blocks { as: pebble.large-blocks, name: pebble, blockBytes: 32KiB }
      - { as: pebble.few-stalls, name: pebble, level0StopWrites: 1000 }
      - &pebble-plain { as: pebble.no-compression, name: pebble, compression: false }
      - { as: pebble.large-memtables, name: pebble, memtableBytes: 24MiB }
  sustained-fjall:
    <<: *sustained
    engine:
      - fjall
      - &fjall-blocks { as: fjall.large-blocks, name: fjall, blockBytes: 16KiB }
      - &fjall-plain {
          as: fjall.no-compression,
          name: fjall,
          compression: none,
          journalCompression: false,
        }
      - &fjall-small { as: fjall.small-memtables, name: fjall, memtableBytes: 4MiB }
      - { as: fjall.scaled-tables, name: fjall, tableBytes: 16MiB }

  ycsb-rocksdb: &ycsb
    workload: { name: [workloada, workloadc, workloade], sequence: true, records: 200k, time: 2s }
    engine:
      - rocksdb-native
      - *rocksdb-tiered
      - *rocksdb-blocks
      - *rocksdb-plain
      - &rocksdb-lookups
        as: rocksdb.point-lookups
        name: rocksdb-native
        options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02
  ycsb-pebble: { <<: *ycsb, engine: *pebble }
  ycsb-fjall:
    <<: *ycsb
    engine:
      - fjall
      - *fjall-blocks
      - *fjall-plain
      - *fjall-small
      - &fjall-lookups {
          as: fjall.point-lookups,
          name: fjall,
          hashIndexPercent: 100,
          expectHits: true,
        }

  cached-rocksdb: &cached
    cache: 1GiB
    workload: { name: overwrite, records: 500k, value: 100, time: 3s }
    engine: [rocksdb-native, *rocksdb-tiered, *rocksdb-plain]
  cached-pebble: { <<: *cached, engine: [pebble, *pebble-blocks, *pebble-plain] }
  cached-fjall: { <<: *cached, engine: [fjall, *fjall-blocks, *fjall-plain] }
