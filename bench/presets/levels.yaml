# title: Our engines at ONE, QUORUM and ALL, on node processes, under YCSB A, B and C
#
# `npm start` ends with the first workload of this grid. With few clients and synced writes, a
# request waits for its replicas, and not for a processor.
quorum:
  engine: [hashlog, lsm, memory]
  level: [ONE, QUORUM, ALL]
  workload: [workloada, workloadb, workloadc]
  target: processes
  clients: 4
  value: 1000
  operations: 12000
