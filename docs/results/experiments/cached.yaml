title: Gets, seeks and scans, with all data in the cache
repeat: 4
# With a larger cache, the stores of a part would not all alternate on a machine of 24 GB.
cache: 512MiB
load: { clients: 1 }
parts:
  gets:
    workload:
      name: [readrandom, seekrandom]
      sequence: true
      records: &records 500k
      value: 100
      time: 2s
      # The warm-up fills the cache.
      warmup: *records
    engine: [lsm, rocksdb-native, pebble, fjall, lmdb-native, redb, hashlog, memory, "null"]
  scans:
    workload:
      name: workloade
      records: *records
      value: 100
      time: 2s
      warmup: 2k
      properties: { maxscanlength: 1000, scanproportion: 1, insertproportion: 0 }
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
      - redb
      - hashlog
      - memory
