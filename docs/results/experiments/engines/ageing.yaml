engines:
  suite: ageing
  engines:
    - rocksdb-native
    - pebble
    - badger
    - fjall
    - lmdb-native
    - bbolt
    - redb
    - sqlite-native
    - lsm
    - hashlog
    - memory
  setting: rocksdb-native.statistics=false
  repeat: 2
