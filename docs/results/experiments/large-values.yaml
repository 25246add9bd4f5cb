title: Values of 10 kB, with data five times the cache
repeat: 9
engine:
  - lsm
  - { as: rocksdb.value-separation, name: rocksdb-native, largeValueBytes: 4KiB }
  - { as: pebble.value-separation, name: pebble, largeValueBytes: 512 }
  - { as: fjall.value-separation, name: fjall, largeValueBytes: 1KiB }
  - hashlog
cache: 32MiB
workload: { name: [readrandom, overwrite], sequence: true, records: 16k, value: 10kB, time: 5s }
load: { clients: 1 }
