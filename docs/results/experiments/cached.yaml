title: Gets, scans, puts and batches, with all data in the cache
repeat: 5
cache: 1GiB
load: { clients: 1 }
parts:
  gets:
    workload:
      name: [readrandom, seekrandom]
      sequence: true
      records: &records 500k
      value: 100
      time: 5s
      # The warm-up fills the cache.
      warmup: *records
    engine:
      - lsm
      - rocksdb-native
      - &pebble { as: pebble.large-blocks, name: pebble, blockBytes: 32KiB }
      - fjall
      - lmdb-native
      - redb
      - hashlog
      - memory
      - "null"
  scans:
    workload:
      name: workloade
      records: *records
      value: 100
      time: 5s
      warmup: 2k
      properties: { maxscanlength: 1000 }
    engine:
      - lsm
      - as: rocksdb.large-blocks
        name: rocksdb-native
        options: block_based_table_factory.block_size=16384
      - *pebble
      - { as: fjall.large-blocks, name: fjall, blockBytes: 16KiB }
      - lmdb-native
      - redb
      - hashlog
      - memory
  puts:
    workload: { name: overwrite, records: *records, value: 100, time: 5s }
    engine:
      - lsm
      - rocksdb-native
      - &pebble-writes
        as: pebble.large-blocks.no-compression
        name: pebble
        blockBytes: 32KiB
        compression: false
      - fjall
      - lmdb-native
      - redb
      - hashlog
      - memory
      - "null"
  batches:
    workload: { name: fillbatch, records: 8M, value: 100 }
    engine: [lsm, rocksdb-native, *pebble-writes, fjall, lmdb-native, redb]
