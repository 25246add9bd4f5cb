title: Gets, scans, puts and batches, with all data in the cache
repeat: 8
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
      time: 5s
      # The warm-up fills the cache.
      warmup: *records
    engine: [lsm, rocksdb-native, pebble, fjall, lmdb-native, redb, hashlog, memory, "null"]
  scans:
    workload:
      name: workloade
      records: *records
      value: 100
      time: 5s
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
  puts:
    # Runs that write alternate less often, and so differ more.
    repeat: 14
    workload: { name: overwrite, records: *records, value: 100, time: 6s }
    engine:
      - lsm
      - as: rocksdb.point-lookups
        name: rocksdb-native
        options: block_based_table_factory.data_block_index_type=kDataBlockBinaryAndHash;memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.02
      - { as: pebble.large-blocks, name: pebble, blockBytes: 32KiB }
      - { as: fjall.large-blocks, name: fjall, blockBytes: 16KiB }
      - lmdb-native
      - redb
      - hashlog
      - memory
      - "null"
  batches:
    repeat: 6
    workload: { name: fillbatch, records: 8M, value: 100 }
    engine:
      - lsm
      - rocksdb-native
      - { as: pebble.no-compression, name: pebble, compression: false }
      - fjall
      - lmdb-native
      - redb
