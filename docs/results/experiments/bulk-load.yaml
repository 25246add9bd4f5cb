title: Sorted batches of 1,000 records
repeat: 4
engine:
  - lsm
  - rocksdb-native
  - { as: pebble.no-compression, name: pebble, compression: false }
  - fjall
  - lmdb-native
cache: 512MiB
workload: { name: fillbatch, records: 8M, value: 100 }
load: { clients: 1 }
