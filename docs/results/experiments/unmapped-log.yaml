# results:publish runs this file with NODE_OPTIONS=--no-experimental-ffi, under which drivers do not
# load. The settings are those of the puts in cached.yaml.
title: Overwrites without the memory-mapped log
repeat: 8
engine: [lsm, hashlog, memory]
cache: 512MiB
workload: { name: overwrite, records: 500k, value: 100, time: 6s }
load: { clients: 1 }
