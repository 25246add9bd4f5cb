# Two data centres: the latency of consistency levels that wait for the remote data centre, and the
# stale reads of levels that do not.
title: Two data centres
target: sim
engine: memory
durability: group
cluster:
  nodes: { eu: 3, us: 3 }
  wan: [20ms, 80ms]
keyspace:
  n: { eu: 3, us: 3 }
consistency: [LOCAL_ONE, LOCAL_QUORUM, QUORUM, EACH_QUORUM, ALL]
workload:
  name: write-read
  records: 1000
  operations: 10k
  value: 100
load:
  clients: 24
  thinkTime: 5ms # so that runs at the LOCAL_ levels also last ten WAN round trips
