# Pauses one of three Cassandra nodes, so that it has missed writes when it resumes. Reads at ONE
# may then be stale, but reads at QUORUM are not. Lightweight transactions with reads at SERIAL are
# linearizable: to verify this, record histories with --histories and run `check-history` on them.
# Requires a Cassandra installation and 4 GB of memory.
title: Stale reads in Cassandra after a node is paused
workload:
  name: workloada
  records: 1000
  time: 15s
  value: 100
  # With a skewed distribution, the most-read records would be overwritten again immediately.
  properties: { requestdistribution: uniform, writeallfields: true }
# Matches Cassandra's default configuration.
durability: memory
faults:
  - { kind: pause, of: cassandra-3, at: 3s, for: 5s }
parts:
  quorums:
    store:
      - { start: cassandra, replicas: 2, reads: ONE, writes: ONE }
      - { start: cassandra, replicas: 2, reads: QUORUM, writes: QUORUM }
    # Many clients, because a client blocks as soon as it sends a request to the paused node.
    load: { clients: 50 }
  transactions:
    store: { start: cassandra, replicas: 2, reads: SERIAL, writes: LWT }
    # Few clients, because each transaction takes four round trips between the nodes.
    load: { clients: 8 }
