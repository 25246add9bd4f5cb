title: 1 GB of data in 250 MiB of memory
repeat: 3
cache: 64MiB
memory: 250MiB
load: { clients: 1, recordLatency: false }
parts:
  fill:
    engine: [lsm, rocksdb-native, fjall]
    workload: { name: fillseq, records: 1M, value: 1000 }
  gets:
    engine: [lsm, rocksdb-native, hashlog, "null"]
    workload: { name: readrandom, records: 1M, operations: 30k, value: 1000 }
