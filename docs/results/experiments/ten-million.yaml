title: Ten million keys, overwritten at a fixed rate
repeat: 3
cache: 64MiB
load: { clients: 1, rate: 80k }
parts:
  stores:
    engine: [lsm, rocksdb-native]
    workload: &overwrite { name: overwrite, records: 10M, operations: 2M, value: 100 }
  # A short run shows the memory of the harness.
  harness:
    engine: "null"
    workload: { <<: *overwrite, operations: 100k }
