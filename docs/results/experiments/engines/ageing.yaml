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
  repeat: 2
