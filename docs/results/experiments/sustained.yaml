title: Sustained overwrites, with data four times the memory
repeat: 3
engine:
  - lsm
  - rocksdb-native
  - { as: pebble.large-blocks, name: pebble, blockBytes: 32KiB }
  - as: fjall.scaled-tables.large-blocks.lz4
    name: fjall
    tableBytes: 16MiB
    blockBytes: 16KiB
    compression: lz4
cache: 64MiB
memory: 400MiB
# The time must also suffice for the fill.
workload: { name: [fillseq, overwrite], sequence: true, records: 4M, value: 400, time: 40s }
load: { clients: 1 }
