# Lu et al., "WiscKey: Separating Keys from Values in SSD-conscious Storage", FAST 2016, Figure 10:
# while 1 KB records are loaded, an LSM tree rewrites each value many times, but values that are
# stored in separate files are written only once. This experiment runs a real engine at a small
# scale. As in the paper, writes to the log are not counted.
title: Key-value separation
repeat: 2
engine:
  name: lsm
  largeValueBytes: [64, 1GiB]
  memtableBytes: 64KiB
  tableBytes: 64KiB
  levelBaseBytes: 256KiB
  compress: false
workload:
  name: workloada
  records: 1000
  warmup: 0
  operations: 24000
  properties: { readproportion: 0, updateproportion: 0, insertproportion: 1, insertorder: hashed }
load: { clients: 1, waitForCompactions: true }
claims:
  - claim: largeValueBytes=64 tableWriteAmplification < 2
    published: about 1
    source: FAST 2016, Figure 10
  - claim: largeValueBytes=1GiB tableWriteAmplification > 8
    published: above 12, of LevelDB
