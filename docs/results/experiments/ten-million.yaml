title: Ten million keys, overwritten at a fixed rate
repeat: 3
parts:
  stores:
    engine: [lsm, rocksdb-native]
    cache: &cache 64MiB
    load: &fixed { clients: 1, rate: 80k }
    workload: &overwrite { name: overwrite, records: 10M, operations: 2M, value: 100 }
  # A short run shows the memory of the harness.
  harness:
    engine: "null"
    cache: *cache
    load: *fixed
    workload: { <<: *overwrite, operations: 100k }
  full-speed:
    engine: [lsm, rocksdb-native]
    cache: 16MiB
    load: { clients: 1 }
    workload: { <<: *overwrite, records: 2500k, operations: 1M }
