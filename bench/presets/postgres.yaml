# PostgreSQL failover: the link to the replica breaks, the primary is killed 200 ms later, and the
# replica is promoted. Counts the acknowledged writes that are lost when a commit waits only for the
# primary (local), and when it also waits for a replica (on). Requires a PostgreSQL installation.
title: Writes lost in a PostgreSQL failover
store: { start: postgres, replicas: 1, writes: [local, on] }
durability: group
workload:
  name: workloada
  records: 5000
  time: 4s
  value: 100
  # Each write inserts a new record, so that a later write cannot hide a lost one.
  properties:
    readproportion: 0.5
    updateproportion: 0
    insertproportion: 0.5
    # Reads favour the newest records, which are the ones that a failover loses.
    requestdistribution: latest
load: { clients: 32 }
faults:
  - { kind: partition, of: postgres-2, at: 2s }
  - { kind: kill, of: postgres-1, at: 2200ms }
  - { kind: promote, of: postgres-2, at: 2300ms }
