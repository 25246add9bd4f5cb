# A sync is faster in a log that does not grow. RocksDB reuses old logs only with
# `recycle_log_file_num`, and only after a few flushes, so these runs have a long warm-up.
title: RocksDB with recycled logs, under synced commits of one key from 16 clients
repeat: 3
engine:
  - lsm
  - as: rocksdb
    name: rocksdb-native
    options: write_buffer_size=25165824;compression=kNoCompression
  - as: rocksdb.recycled
    name: rocksdb-native
    options: write_buffer_size=25165824;compression=kNoCompression;recycle_log_file_num=4
durability: group
cache: 64MiB
workload:
  name: mix
  records: 200k
  value: 400
  time: 4s
  warmup: 150k
  properties: { readproportion: 0, updateproportion: 1, skew: 0 }
load: { clients: 16 }
