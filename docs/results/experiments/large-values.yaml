title: Values of 10 kB
repeat: 3
engine:
  - lsm
  - { name: rocksdb-native, options: "enable_blob_files=true;min_blob_size=4096" }
  - hashlog
  - "null"
cache: 1GiB
workload: { name: [fillrandom, readrandom, readrandom], sequence: true, records: 30k, value: 10000 }
load: { clients: 1, recordLatency: false }
