title: Scans of a feed and synced inserts, from 16 clients
repeat: 4
durability: group
cache: 64MiB
load: { clients: 16 }
parts:
  # RocksDB recycles its logs only after a few flushes, which take the others too long.
  shared-syncs:
    workload: &feed { name: feed, records: 200k, value: 400, time: 4s, warmup: 600k }
    engine:
      - lsm
      - as: rocksdb.large-memtables.no-compression.recycled-logs
        name: rocksdb-native
        options: write_buffer_size=25165824;compression=kNoCompression;recycle_log_file_num=4
      - pebble
  others:
    workload: { <<: *feed, warmup: 10k }
    engine:
      - { as: badger.no-compression, name: badger, compression: none }
      - fjall
      - lmdb-native
      - { as: bbolt.short-batch, name: bbolt, batchDelayMicros: 500 }
      - redb
      - sqlite-native
