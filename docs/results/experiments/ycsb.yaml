title: YCSB A to F, with data three times the cache
repeat: 3
load: { clients: 1 }
parts:
  equal-cache:
    engine: &all [lsm, rocksdb-native, pebble, fjall, "null"]
    cache: &cache 64MiB
    # D comes last, because a workload after its inserts would need a newly loaded store.
    workload: &points
      name: [workloada, workloadb, workloadc, workloadf, workloadd]
      sequence: true
      records: &records 200k
      operations: 300k
  equal-cache-scans:
    engine: *all
    cache: *cache
    workload: &scans { name: workloade, records: *records, operations: 30k }
  equal-memory:
    # Pebble is left out, because its puts take the longest, mostly in its driver.
    engine: &native [rocksdb-native, fjall]
    # With this cache, the native LSM trees take about as much memory as lsm does above.
    cache: &larger 120MiB
    workload: *points
  equal-memory-scans:
    engine: *native
    cache: *larger
    workload: *scans
