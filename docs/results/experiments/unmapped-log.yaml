# results:publish runs this file with NODE_OPTIONS=--no-experimental-ffi, under which drivers do not
# load. The settings are those of fillrandom in cached.yaml.
title: Random puts without the memory-mapped log
repeat: 3
engine: [lsm, hashlog, memory]
cache: 1GiB
workload: { name: fillrandom, records: 200k, value: 100 }
load: { clients: 1 }
