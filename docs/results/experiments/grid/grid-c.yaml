quorum:
  engine: [hashlog, lsm, memory]
  level: [ONE, QUORUM, ALL]
  workload: workloadc
  target: processes
  records: 10k
  value: 1000
  clients: 4
  durability: group
  repair: background # as a default client reads
  time: 5s
  repeat: 4
