title: One thread and two
repeat: 3
engine: lsm
cache: 1GiB
workload:
  { name: [readrandom, overwrite], sequence: true, records: 200k, operations: 500k, value: 100 }
load: { clients: 64, cores: [2, 1], recordLatency: false }
