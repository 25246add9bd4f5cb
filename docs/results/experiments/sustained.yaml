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
      - as: fjall.scaled-tables.large-blocks.lz4
        name: fjall
        tableBytes: 16MiB
        blockBytes: 16KiB
        compression: lz4
    workload: { name: [fillseq, overwrite], sequence: true, records: 4M, value: 400, time: 60s }
  # A short run shows the memory of the harness.
  harness:
    engine: "null"
    workload: { name: overwrite, records: 4M, value: 400, time: 5s }
