# Compares the storage engines on the same workloads, at the same durability level.
title: Storage engines
repeat: 3
engine: [hashlog, lsm, memory, leveldb, rocksdb, lmdb, sqlite]
workload:
  name: [workloada, workloadb, workloadc, workloadf]
  records: 100k
  operations: 200k
load:
  clients: 1
