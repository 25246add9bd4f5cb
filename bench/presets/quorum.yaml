# Compares read and write quorums (R and W): the latency of each combination, and how many reads
# miss an acknowledged write.
title: Quorums of three replicas
target: sim
engine: memory
durability: group
cluster:
  nodes: 3
  latency: lnkd-disk
keyspace:
  n: 3
consistency:
  r: [1, 2, 3]
  w: [1, 2, 3]
  repair: "off" # read repair would fix stale replicas before later reads could observe them
workload:
  name: write-read
  records: 1000
  operations: 20k
  value: 100
