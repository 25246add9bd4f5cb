title: What Bloom filters and compression buy in lsm
repeat: 5
cache: 4MiB
load: { clients: 1 }
workload:
  name: [readrandom, readmissing]
  sequence: true
  records: 500k
  value: 100
  time: 2s
  warmupTime: 1s
engine:
  - lsm
  - { as: nobloom, name: lsm, filterBitsPerKey: 0 }
  - { as: nolz4, name: lsm, compress: false }
