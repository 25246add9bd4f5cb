# G. Tene, "How NOT to Measure Latency": a store responds normally, then pauses for the same length
# of time. A closed-loop benchmark records only one slow request, but users who arrive at a constant
# rate during the pause wait for half of it on average.
#
# Requests arrive every 5 ms, which is 0.5 % of the pause, so the results differ from the continuous
# example by about as much. A much higher rate would need a different client: ringbench's client has
# at most 256 requests in flight per node and delays the rest, so the mean latency at 10,000
# requests per second is 319 ms. This experiment is simulated in virtual time.
title: Coordinated omission
target: sim
engine: memory
cluster: { nodes: 1, costs: none } # in the example, a request takes no time
consistency: { r: 1, w: 1 }
workload: { name: workloadc, records: 100, time: 2s, warmup: 0 }
load: { clients: 1000, rate: 200 }
faults: [{ kind: pause, of: n1, at: 1s, for: 1s }]
claims:
  - claim: mean within 1 % of 250 ms
    published: 25 s after a pause of 100 s
    source: documentation of HdrHistogram
  - claim: p50 < 1 ms
  - claim: p99 within 1 % of 980 ms
    published: 98 s after a pause of 100 s
