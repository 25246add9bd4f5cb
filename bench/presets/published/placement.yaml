# Measures how evenly a ring distributes keys over nodes. Both papers choose tokens at random,
# whereas ringbench places tokens and partitions to balance the load. So only the control strategy,
# plain-random, can match the papers. The values are computed from generated rings; no store runs.
#
#   spread       J. Lamping, E. Veach, "A Fast, Minimal Memory, Consistent Hash Algorithm", 2014,
#                Figure 2. The paper does not state the number of nodes; this preset uses 1,000.
#   efficiency   G. DeCandia et al., "Dynamo", SOSP 2007, Figure 8: 30 nodes, 3 replicas. The
#                paper's strategy 1 is plain-random, and its strategy 3 has equal-sized partitions.
title: Placement of keys on a ring
repeat: 10
placement:
  - { strategy: plain-random, nodes: 1000, tokens: [1, 10, 100] }
  - { strategy: plain-random, nodes: 30, tokens: [10, 50, 100], rings: 20 }
  - { strategy: plain-random, nodes: 30, tokens: [500, 1000], rings: 2 }
  - { strategy: [random-tokens, fixed-partitions], nodes: 30, tokens: [10, 100] }
claims:
  - claim: nodes=1000 tokens=1 spread within 10 % of 99.79 %
    published: 0.9979
    source: Lamping and Veach 2014, Figure 2
  - claim: nodes=1000 tokens=10 spread within 10 % of 31.52 %
    published: 0.3152
  - claim: nodes=1000 tokens=100 spread within 10 % of 9.97 %
    published: 0.0997
  - claim: nodes=30 plain-random tokens=10 efficiency within 5 points of 72 %
    published: 0.72
    source: SOSP 2007, Figure 8
  - claim: nodes=30 plain-random tokens=50 efficiency within 2 points of 85.5 %
    published: 0.855
  - claim: nodes=30 plain-random tokens=100 efficiency within 2 points of 89.5 %
    published: 0.895
  - claim: nodes=30 plain-random tokens=500 efficiency within 2 points of 95 %
    published: 0.950
  - claim: nodes=30 plain-random tokens=1000 efficiency within 2 points of 96 %
    published: 0.960
  - claim: fixed-partitions tokens=10 efficiency > 90 %
    published: 0.90, strategy 3
  - claim: fixed-partitions tokens=100 efficiency > 96.8 %
    published: 0.968, strategy 3
  - claim: random-tokens efficiency > 99 %
    published: none
