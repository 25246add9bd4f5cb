# A. Das, I. Gupta, A. Motivala, "SWIM", DSN 2002: how quickly a stopped member is detected, and how
# often message loss causes a live member to be suspected. This experiment runs ringbench's
# membership protocol in virtual time.
#
#   firstPing         Time until a stopped member is first pinged. The paper gives e / (e - 1) =
#                     1.58 protocol periods for a large group; for 16 members the value is 1.551.
#                     The member is suspected one period after the ping.
#   falseSuspicions   A direct ping takes two messages, and an indirect ping through a helper takes
#                     four. If each message arrives with probability d, a probe with one helper
#                     fails with probability (1 - d^2) (1 - d^4), which is 6.53 % for d = 0.9. This
#                     value is derived here; it is not in the paper.
#
# `swim` is the protocol in the paper. Cluster nodes run the `ringbench` protocol, which uses three
# helpers and adapts its timeouts as Lifeguard does.
#
# Not reproduced: in the paper, 12 of 17 members remain in the group with the suspicion mechanism,
# and 4 without it. In ringbench, suspicion cannot be disabled.
title: Failure detection with SWIM
repeat: 20
detection:
  - { protocol: ringbench, members: 16, stops: 150 }
  - { protocol: [swim, ringbench], members: 16, lossPercent: 10, periods: 200, stops: 0 }
claims:
  - claim: stops=150 firstPing within 6 % of 1.551
    published: 1.58 periods
    source: DSN 2002
  - claim: swim falseSuspicions within 10 % of 6.53 %
    published: none
  - claim: lossPercent=10 ringbench falseSuspicions < swim
    published: none
