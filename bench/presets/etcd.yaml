# Partitions one of three etcd members from the others, while a third of the clients read from it.
# Serializable reads from that member return stale values; linearizable reads get no response until
# the partition heals. Requires etcd.
title: Stale reads in etcd while a member is partitioned
store: { start: etcd, replicas: 2, reads: [serializable, linearizable] }
durability: group
workload: { name: workloada, records: 1000, time: 6s, value: 100 }
load: { clients: 32 }
faults:
  - { kind: partition, of: etcd-3, at: 2s, for: 2s }
