# Measures the profiles of each rival, to choose those of the published experiments. Each engine
# has its own parts, so that its profiles alternate in time slices.
#
# The fastest profile or combination is used if it gains at least 5 % over the defaults. The runs
# are few and short, so a gain below 20 % may be chance. Workloads that are not screened take the
# profiles of a similar one:
#
#   YCSB F                     YCSB A
#   YCSB B and D               YCSB C
#   cached scans               YCSB E
#   gets from the device       YCSB C, but with compression
#
# fjall needs `scaled-tables` for sustained writes, because its defaults exceed the memory limit.
# For gets from the device, Badger needs `small-memtables` for the same reason. There the B-trees
# have the profiles that are meant for such data, which were not screened.
# For large values, `value-separation` comes from a search by `choose --try`.
title: The profiles of three LSM trees
repeat: 3
load: { clients: 1 }
cache: 64MiB
parts:
  sustained-rocksdb: &sustained
    repeat: 1
    memory: 400MiB
    workload: { name: [fillbatch, overwrite], sequence: true, records: 4M, value: 400, time: 20s }
    engine:
      - rocksdb-native
      - as: rocksdb.tiered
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
    engine:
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
      - { as: fjall.small-memtables, name: fjall, memtableBytes: 4MiB }
      - { as: fjall.scaled-tables, name: fjall, tableBytes: 16MiB }
  sustained-fjall-lz4:
    <<: *sustained
    engine:
      - { as: fjall.scaled-tables, name: fjall, tableBytes: 16MiB }
      - { as: fjall.scaled-tables.lz4, name: fjall, tableBytes: 16MiB, compression: lz4 }
      - as: fjall.scaled-tables.large-blocks.lz4
        name: fjall
        tableBytes: 16MiB
        blockBytes: 16KiB
        compression: lz4

  ycsb-rocksdb: &ycsb
    workload:
      name: [workloada, workloade]
      sequence: true
      records: 200k
      time: 2s
      warmup: 10k
    engine: &rocksdb-combined
      - rocksdb-native
      - *rocksdb-blocks
      - *rocksdb-plain
      - &rocksdb-lookups
        as: rocksdb.point-lookups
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
    engine: &pebble-combined
      - pebble
      - *pebble-blocks
      - *pebble-plain
      - as: pebble.large-blocks.no-compression
        name: pebble
        blockBytes: 32KiB
        compression: false
  ycsb-fjall:
    <<: *ycsb
    engine: &fjall-combined
      - fjall
      - *fjall-blocks
      - *fjall-plain
      - &fjall-lookups {
          as: fjall.point-lookups,
          name: fjall,
          hashIndexPercent: 100,
          expectHits: true,
        }
      - as: fjall.large-blocks.no-compression
        name: fjall
        blockBytes: 16KiB
        compression: none
        journalCompression: false

  reads-rocksdb: &reads
    workload: { name: workloadc, records: 200k, time: 1500ms, warmup: 60k }
    engine: *rocksdb-combined
  reads-pebble: { <<: *reads, engine: *pebble-combined }
  reads-fjall: { <<: *reads, engine: *fjall-combined }

  cached-rocksdb: &cached
    cache: 512MiB
    workload:
      name: [readrandom, seekrandom]
      sequence: true
      records: 200k
      value: 100
      time: 1s
      warmup: 50k
    engine: *rocksdb-combined
  cached-pebble: { <<: *cached, engine: *pebble-combined }
  cached-fjall: { <<: *cached, engine: *fjall-combined }

  uncached-fjall:
    repeat: 1
    memory: 400MiB
    workload:
      { name: [fillbatch, readrandom], sequence: true, records: 1600k, value: 1000, time: 20s }
    engine:
      - *fjall-lookups
      - {
          as: fjall.point-lookups.lz4,
          name: fjall,
          hashIndexPercent: 100,
          expectHits: true,
          compression: lz4,
        }

  large-values-rocksdb: &large-values
    cache: 32MiB
    workload: { name: [readrandom, overwrite], sequence: true, records: 16k, value: 10kB, time: 2s }
    engine:
      - { as: rocksdb.value-separation, name: rocksdb-native, largeValueBytes: 4KiB }
      - as: rocksdb.value-separation.no-compression
        name: rocksdb-native
        largeValueBytes: 4KiB
        options: compression=kNoCompression
  large-values-pebble:
    <<: *large-values
    engine:
      - { as: pebble.value-separation, name: pebble, largeValueBytes: 512 }
      - as: pebble.value-separation.no-compression
        name: pebble
        largeValueBytes: 512
        compression: false
  large-values-fjall:
    <<: *large-values
    engine:
      - { as: fjall.value-separation, name: fjall, largeValueBytes: 1KiB }
      - as: fjall.value-separation.no-compression
        name: fjall
        largeValueBytes: 1KiB
        compression: none
        journalCompression: false
