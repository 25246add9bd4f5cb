# A small experiment for the examples that spread runs over several machines. Each repeat is one
# block, so up to six machines have work. The claims have wide margins, so that a noisy machine
# decides them the same way as a quiet one.
title: A hash log against an LSM tree
repeat: 6
engine: [hashlog, lsm]
workload: { name: workloada, records: 1k, operations: 5k }
claims:
  - errors = 0
  - writeAmplification < 2
  - hashlog opsPerSec > 0.01x lsm
