# Measures the write and space amplification of each lsm compaction policy, and compares them with a
# cost model. To include your own policy, add it to the list: compaction: [leveled, ./mine.ts].
title: Compaction policies
repeat: 3
engine:
  - name: lsm
    compaction: [leveled, tiered, lazy-leveled]
    memtableBytes: 128KiB
    tableBytes: 128KiB
    levelBaseBytes: 512KiB
    compress: false
workload:
  name: workloada
  records: 110000
  value: 100
  # The first overwrites fill the levels, and are not measured.
  warmup: 200000
  operations: 400000
  properties: { writeallfields: true, requestdistribution: uniform }
load: { clients: 1, waitForCompactions: true }
claims:
  - tableWriteAmplification within 20 % of predicted
  - falseReads within 10 % of predicted
  - spaceAmplification within 0.1 of predicted
