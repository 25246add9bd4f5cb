title: YCSB E, with all data in the cache
repeat: 3
engine: [lsm, rocksdb-native, pebble, fjall, lmdb-native, redb, hashlog, memory]
cache: 512MiB
# The time limit ends the runs of the engines that scan slowly.
workload: { name: workloade, records: 100k, operations: 30k, time: 2s }
load: { clients: 1 }
