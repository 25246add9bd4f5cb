# Dong et al., "Evolution of Development Priorities in Key-value Stores Serving Large-scale
# Applications", FAST 2021, Table 3: the write and space amplification of leveled and tiered
# compaction. The paper does not state its data size, which determines the number of levels; its
# text gives a write amplification of 10 to 30 for leveled and 4 to 10 for tiered. Here the data is
# 390 times the size of a memtable, so that the last level is nearly full. This experiment runs a
# real engine at a small scale.
title: Leveled and tiered compaction
repeat: 10
engine:
  - name: lsm
    as: leveled
    tiered: false
    memtableBytes: 64KiB
    tableBytes: 64KiB
    levelBaseBytes: 256KiB
    compress: false
  - name: lsm
    as: tiered
    tiered: true
    memtableBytes: 64KiB
    tableBytes: 64KiB
    levelBaseBytes: 256KiB
    compress: false
workload:
  name: workloada
  records: 25000
  # The first overwrites fill the levels, and are not measured.
  warmup: 50000
  operations: 75000
  properties:
    { readproportion: 0, updateproportion: 1, writeallfields: true, requestdistribution: uniform }
load: { clients: 1, waitForCompactions: true }
claims:
  - claim: leveled tableWriteAmplification > 10
    published: 16.07
    source: FAST 2021, Table 3
  - claim: tiered tableWriteAmplification < 10
    published: 4.8
  - claim: tiered tableWriteAmplification < 0.5x leveled
    published: 0.30x
  - claim: leveled spaceAmplification within 0.05 of 1.095
    published: 9.5 % of extra space
  - claim: tiered spaceAmplification within 0.1 of 1.455
    published: 45.5 % of extra space
