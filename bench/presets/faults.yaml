# Measures availability and stale reads at each consistency level under different faults.
title: Quorums under faults
target: sim
engine: memory
durability: group
cluster:
  nodes: 5
keyspace:
  n: 3
  quorum: [strict, sloppy]
consistency: [ONE, QUORUM, ALL]
workload:
  name: write-read
  records: 1000
  time: 20s
  value: 100
load:
  rate: 500
  clients: 64
faults:
  none: []
  killed: [{ kind: kill, of: n2, at: 5s, for: 5s }]
  cut-off: [{ kind: partition, of: [n1, n2], at: 5s, for: 5s }]
  slow: [{ kind: slow, of: n3, at: 5s, for: 5s, factor: 50 }]
  disk-lost: [{ kind: disk-loss, of: n4, at: 5s, for: 2s }]
