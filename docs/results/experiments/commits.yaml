title: Synced commits of random keys, from 16 clients
repeat: 4
durability: group
cache: 64MiB
load: { clients: 16 }
parts:
  # RocksDB recycles its logs only after a few flushes, which take the others too long.
  single-keys:
    workload: &updates
      name: mix
      records: 200k
      value: 400
      time: 4s
      warmup: 150k
      properties: { readproportion: 0, updateproportion: 1, skew: 0 }
    engine:
      - lsm
      - as: rocksdb.large-memtables.no-compression.recycled-logs
        name: rocksdb-native
        options: write_buffer_size=25165824;compression=kNoCompression;recycle_log_file_num=4
      - pebble
  single-keys-others:
    workload: { <<: *updates, warmup: 2k }
    engine:
      - badger
      - { as: fjall.no-compression, name: fjall, compression: none, journalCompression: false }
      - lmdb-native
      - { as: bbolt.short-batch, name: bbolt, batchDelayMicros: 500 }
      - redb
      - sqlite-native
  batches:
    workload: { <<: *updates, batch: 100 }
    engine:
      - lsm
      - { as: rocksdb.recycled-logs, name: rocksdb-native, options: recycle_log_file_num=4 }
      - as: pebble.large-blocks.no-compression
        name: pebble
        blockBytes: 32KiB
        compression: false
      - { as: badger.no-compression, name: badger, compression: none }
      - fjall
      - lmdb-native
      - bbolt
      - redb
      - as: sqlite.rowid.exclusive.rare-checkpoints
        name: sqlite-native
        rowid: "on"
        exclusive: true
        checkpointBytes: 40000KiB
