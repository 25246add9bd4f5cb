# Bailis et al., "Probabilistically Bounded Staleness for Practical Partial Quorums", VLDB 2012: the
# staleness of reads that are sent as soon as a write is acknowledged, with the latency
# distributions of LinkedIn and Yammer, and N = 3.
#
#   paper   Computes the paper's model, in which the coordinator is not a replica.
#   nodes   Compares simulated nodes with the same model. Here the coordinator is a replica and
#           accesses its own copy without delay, so more reads are stale than in the paper. The
#           prediction accounts for this.
title: Stale reads of partial quorums
repeat: 3
parts:
  paper:
    staleness: { latency: [lnkd-ssd, lnkd-disk, ymmr], n: 3, r: 1, w: 1 }
  nodes:
    target: sim
    engine: memory
    durability: group
    cluster: { nodes: 3, latency: lnkd-disk, costs: none } # the model has no queues
    # Last write wins, because with siblings every write is preceded by a read, so half of all reads
    # would be of records that were written long ago.
    keyspace: { n: 3, conflicts: lww }
    consistency:
      - { r: 1, w: 1, repair: "off" }
      - { r: 2, w: 2, repair: "off" }
    workload:
      {
        name: write-read,
        records: 1000,
        operations: 14k,
        value: 100,
        properties: { writesback: 0 },
      }
claims:
  - claim: latency=lnkd-disk staleAtOnce within 1 point of 56.1 %
    published: 43.9 % of reads are fresh
    source: VLDB 2012
  - claim: latency=lnkd-ssd staleAtOnce within 1 point of 2.6 %
    published: 97.4 % of reads are fresh
  - claim: latency=ymmr staleAtOnce within 1 point of 10.7 %
    published: 89.3 % of reads are fresh
  - claim: write-read r=1 staleReads within 2 points of predicted
    published: 0.28 % off (RMSE), against Cassandra
  - claim: write-read r=2 staleReads < 0.1 %
    published: none
