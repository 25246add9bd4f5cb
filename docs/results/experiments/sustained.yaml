title: A minute of overwrites, with data four times the memory
repeat: 5
cache: 64MiB
memory: 400MiB
load: { clients: 1 }
parts:
  stores:
    engine:
      - lsm
      - rocksdb-native
      - { as: pebble.large-blocks, name: pebble, blockBytes: 32KiB }
      - { as: fjall.scaled-tables, name: fjall, tableBytes: 16MiB }
    workload: { name: [fillseq, overwrite], sequence: true, records: 4M, value: 400, time: 60s }
  # A short run shows the memory of the harness.
  harness:
    engine: "null"
    workload: { name: overwrite, records: 4M, value: 400, time: 5s }
