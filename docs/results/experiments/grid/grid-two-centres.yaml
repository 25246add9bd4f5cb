quorum:
  engine: [hashlog, lsm, memory]
  level: [ONE, LOCAL_QUORUM, QUORUM]
  workload: workloada
  target: processes
  dc: [eu:3, us:3]
  wan: 10ms
  records: 1000 # a load waits for the other data centre
  value: 1000
  clients: 4
  durability: group
  repair: background # as a default client reads
  time: 15.5s # the slices of a run add up to slightly less
  repeat: 4
