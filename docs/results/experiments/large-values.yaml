title: Values of 10 kB, with data five times the cache
repeat: 5
cache: 32MiB
load: { clients: 1 }
parts:
  gets:
    workload: &gets { name: readrandom, records: 16k, value: 10kB, time: 4s }
    engine:
      - lsm
      - as: rocksdb.value-separation.no-compression
        name: rocksdb-native
        largeValueBytes: 4KiB
        options: compression=kNoCompression
      - as: pebble.value-separation.no-compression
        name: pebble
        largeValueBytes: 512
        compression: false
      - &fjall { as: fjall.value-separation, name: fjall, largeValueBytes: 1KiB }
      - hashlog
  puts:
    workload: { <<: *gets, name: overwrite }
    engine:
      - lsm
      - { as: rocksdb.value-separation, name: rocksdb-native, largeValueBytes: 4KiB }
      - { as: pebble.value-separation, name: pebble, largeValueBytes: 512 }
      - *fjall
      - hashlog
