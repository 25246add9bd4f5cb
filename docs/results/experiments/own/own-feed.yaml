title: Scans of a feed and synced inserts, from 16 clients
repeat: 4
durability: group
cache: 64MiB
load: { clients: 16 }
# RocksDB recycles its logs only after a few flushes, which the warm-up must include.
workload: { name: feed, records: 200k, value: 400, time: 15s, warmupTime: 9s }
engine:
  - lsm
  - as: rocksdb.large-memtables.no-compression.recycled-logs
    name: rocksdb-native
    statistics: false
    options: write_buffer_size=25165824;compression=kNoCompression;recycle_log_file_num=4
  - pebble
  - lmdb-native
