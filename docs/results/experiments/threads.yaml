title: One thread and two
repeat: 8
engine: lsm
cache: 1GiB
workload: { name: [readrandom, overwrite], sequence: true, records: 200k, value: 100, time: 5s }
load: { clients: 64, cores: [2, 1], recordLatency: false }
