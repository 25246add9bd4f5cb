quorum:
  engine: [hashlog, lsm, memory]
  level: [ONE, QUORUM, ALL]
  workload: workloada
  target: processes
  records: 10k
  value: 1000
  clients: 4
  durability: group
  repair: background # as a default client reads
  time: 15.5s # the slices of a run add up to slightly less
  repeat: 4
