title: YCSB A, C and E, with small values and uniform keys
repeat: 3
engine: [lsm, rocksdb-native, pebble, fjall, "null"]
cache: 16MiB
workload:
  name: [workloada, workloadc, workloade]
  sequence: true
  records: 200k
  operations: 200k
  time: 1500ms
  value: 100
  properties: { requestdistribution: uniform }
load: { clients: 1 }
