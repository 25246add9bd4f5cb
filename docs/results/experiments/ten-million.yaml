title: Ten million keys, overwritten at a fixed rate
repeat: 5
cache: 64MiB
load: { clients: 1, rate: 45k }
parts:
  stores:
    engine: [lsm, rocksdb-native]
    workload: &overwrite { name: overwrite, records: 10M, value: 100, time: 60s }
  # A short run shows the memory of the harness.
  harness:
    engine: "null"
    workload: { <<: *overwrite, time: 5s }
