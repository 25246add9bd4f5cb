title: A queue, with inserts at one end and deletes at the other
repeat: 4
cache: 64MiB
workload: &queue { name: queue, records: 200k, value: 400, time: 4s, warmup: 2k }
parts:
  # RocksDB recycles its logs only after a few flushes, which take the others too long.
  synced:
    workload: { <<: *queue, warmup: 300k }
    durability: group
    load: { clients: 16 }
    engine:
      - lsm
      - as: rocksdb.large-memtables.no-compression.recycled-logs
        name: rocksdb-native
        options: write_buffer_size=25165824;compression=kNoCompression;recycle_log_file_num=4
      - pebble
  synced-others:
    durability: group
    load: { clients: 16 }
    engine:
      - badger
      - { as: fjall.no-compression, name: fjall, compression: none, journalCompression: false }
      - lmdb-native
      - { as: bbolt.short-batch, name: bbolt, batchDelayMicros: 500 }
      - redb
      - sqlite-native
  unsynced:
    load: { clients: 1 }
    engine:
      - lsm
      - rocksdb-native
      - as: pebble.large-blocks.no-compression
        name: pebble
        blockBytes: 32KiB
        compression: false
      - badger
      - { as: fjall.no-compression, name: fjall, compression: none, journalCompression: false }
      - lmdb-native
      - bbolt
      - redb
      - as: sqlite.exclusive.rare-checkpoints
        name: sqlite-native
        exclusive: true
        checkpointBytes: 40000KiB
