# Measures how throughput scales with cluster size, by searching for the highest request rate at
# which the 99th percentile of latency stays within the limit.
title: Scaling out
target: processes
engine: lsm
cluster:
  nodes: [3, 5, 7]
keyspace:
  n: 3
workload:
  name: [workloadb, workloada]
  records: 50k
  time: 10s
load:
  clients: 256
  highest: { p99: 20ms, from: 1000, tries: 8 }
