# The warm-up takes 4 s. The kill falls into the measurement, and the freeze 3 s before it.
title: One node of three down
target: [processes, sim]
engine: memory
keyspace: { conflicts: lww }
consistency: QUORUM
workload: { name: workloadb, records: 1000, operations: 13500, warmup: 1200, value: 100 }
load: { clients: 1024, rate: 300 }
faults:
  healthy: []
  killed: [{ kind: kill, of: n2, at: 5s }]
  frozen: [{ kind: pause, of: n2, at: 1s }]
