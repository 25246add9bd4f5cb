title: YCSB A, with small values, uniform keys and a small cache
repeat: 12
engine: [lsm, rocksdb-native, pebble, fjall, "null"]
cache: 16MiB
workload:
  name: workloada
  records: 200k
  value: 100
  time: 6s
  properties: { requestdistribution: uniform }
load: { clients: 1 }
