# n2 is killed, misses 8 s of writes, and returns. Reads at ONE are then stale until hints have
# repaired it. Read repair and anti-entropy are off, so without hints only new writes repair it.
# At QUORUM, each read also asks a replica that has the write.
title: Stale reads after a node returns
target: processes
engine: lsm
cluster: { hints: [on, off], antiEntropy: off }
consistency: { level: [ONE, QUORUM], repair: off }
workload:
  name: workloada
  properties: { requestdistribution: uniform }
  records: 5000
  value: 100
  time: 30s
load: { clients: 64, rate: 500 }
faults: [{ kind: kill, of: n2, at: 3s, for: 8s }]
repeat: 1
