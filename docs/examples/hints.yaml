# What hints buy: n2 is killed, and returns 6 s later. Without hints, reads and anti-entropy have to
# repair it. Add `antiEntropy: [on, off]` to `cluster` to see what reads alone achieve.
title: A node returns, with and without hints
target: processes
engine: lsm
cluster: { hints: [on, off] }
consistency: QUORUM
workload: { name: workloada, records: 5000, time: 40s, value: 100 }
load: { clients: 64, rate: 500 }
faults: [{ kind: kill, of: n2, at: 3s, for: 6s }]
repeat: 1
