# Compares the engines, then shows how the read and write quorums (R and W) affect a cluster. Takes
# less than three minutes.
title: YCSB A to F on every engine present, and every R and W of a cluster
parts:
  engines:
    repeat: 3
    engine: [hashlog, lsm, memory, leveldb, rocksdb, lmdb, sqlite]
    workload:
      name: [workloada, workloadb, workloadc, workloadd, workloade, workloadf]
      records: 10k
      time: 500ms # a time limit, not a count, because scans are 100 times slower than reads
    load: { clients: 1 }
  quorums:
    target: sim
    engine: memory
    cluster: { nodes: 3, latency: lnkd-disk } # slow writes, so that R and W make a difference
    keyspace: { conflicts: lww }
    consistency: { r: [1, 2, 3], w: [1, 2, 3], repair: "off" }
    workload: { name: write-read, records: 1000, operations: 3000, value: 100 }
    load: { clients: 64 }
