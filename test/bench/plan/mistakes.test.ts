import { expect, test } from "vitest";
import { planYamlLines } from "./plans.ts";

// Each case has the lines of an experiment file, and the start of the expected error, with its
// position as line:column. The `target` says where a run executes: `engine` (a standalone engine),
// `sim` (a simulated cluster), `process` (a cluster in one process), `processes` (one process per
// node), `remote` (a running cluster), `store` (an external database) or `computed` (a model).

const NO_COSTS = "cluster: {costs: none}";
const WORKLOAD_A = "workload: workloada";
const SIM = "target: sim";

test.each<[string[], string]>([
  // Empty files and invalid YAML.
  [[""], "1:1: the file contains no settings; start with `workload: workloada`"],
  [["workload: ["], "invalid YAML"],
  [
    [WORKLOAD_A, "repeat:\u00a05"],
    "2:8: invalid YAML: found a non-ASCII space; replace it with a regular space",
  ],
  [[WORKLOAD_A, WORKLOAD_A], "2:1: invalid YAML: Map keys must be unique"],
  [["workload: *gone"], "1:1: invalid YAML: Unresolved alias"],
  // Unknown or missing names.
  [[WORKLOAD_A, "engines: lsm"], '2:1: unknown setting "engines"; did you mean "engine"?'],
  [[WORKLOAD_A, "cluster:", "  nods: 3"], '3:3: unknown setting "nods"; did you mean "nodes"?'],
  [[WORKLOAD_A, "target: simm"], '2:9: unknown target "simm"; did you mean "sim"?'],
  [
    [WORKLOAD_A, "consistency: [ONE, QUORM]"],
    '2:20: unknown level "QUORM"; did you mean "QUORUM"?',
  ],
  [[WORKLOAD_A, "consistency: {r: 1, w: AL}"], '2:24: unknown level "AL"; did you mean "ALL"?'],
  [["workload: workloadz"], '1:11: unknown workload "workloadz"; did you mean "workloada"?'],
  [[WORKLOAD_A, "durability: fsync"], '2:13: unknown durability "fsync"; did you mean "sync"?'],
  [
    ["workload: {name: workloada, properties: {fieldcont: 5}}"],
    '1:53: unknown property "fieldcont"',
  ],
  [["workload: {name: workloada, properties: {fieldcount: x}}"], '1:54: property fieldcount: "x"'],
  [["engine: lsm"], '1:1: setting "workload" is missing'],
  [
    ["workload: {name: workloada, properties: {fieldcount: 10.000}}"],
    '1:54: property fieldcount: "10.000" is not an integer; write 10000, without thousands',
  ],
  // Units and numbers.
  [
    [WORKLOAD_A, "cluster: {nodes: {eu: 1, us: 1}, wan: 40}"],
    "2:39: expected a time such as 40ms, or one for each pair of data centres",
  ],
  [
    [WORKLOAD_A, "cluster: {wan: 40secz}"],
    '2:16: "40secz" is not a duration with a unit, such as 200ms, 5s, 2min or 1h',
  ],
  [
    ["workload: {name: workloada, value: 1KiBB}"],
    '1:36: "1KiBB" is not a size, such as 1000 or 1KiB',
  ],
  [
    [SIM, "workload: {name: workloada, value: 9MiB}"],
    "2:36: lsm supports values of up to 8 MiB, but workloada requires 9 MiB",
  ],
  [[WORKLOAD_A, "load: {clients: [1, 1.5]}"], "2:21: 1.5 is not an integer, such as 5000 or 1M"],
  [[WORKLOAD_A, "repeat: 0"], "2:9: 0 must be at least 1 and at most 10000"],
  [
    ["workload: {name: workloada, records: 10.000}"],
    '1:38: "10.000" could mean 10 or 10000; write one of these',
  ],
  [
    ["workload: {name: workloada, records: 10,000}"],
    '1:38: "10,000" could mean 10 or 10000; write one of these; in YAML, a comma ends the value',
  ],
  [
    ["workload: {name: workloada, records: 1,000,000}"],
    '1:38: "1,000,000" has a thousands separator; write 1000000; in YAML, a comma ends the value',
  ],
  [
    ["workload: {name: workloada, records: [5, 1,024]}"],
    '1:42: "1,024" could mean 1.024 or 1024; write one of these; in YAML, a comma ends the value',
  ],
  [
    ["workload: {name: workloada, records: 2,000, operations: 3,000}"],
    '1:57: "3,000" could mean 3 or 3000; write one of these; in YAML, a comma ends the value',
  ],
  [
    ["workload: {name: workloada, properties: {readproportion: 0,8, updateproportion: 0,2}}"],
    '1:58: "0,8" has a decimal comma; write 0.8; in YAML, a comma ends the value',
  ],
  [
    ["workload:", "  name: workloada", "  records: 10,000"],
    '3:12: "10,000" could mean 10 or 10000; write one of these',
  ],
  [
    [WORKLOAD_A, "engine: {name: lsm, memtableBytes: 4.000}"],
    '2:36: "4.000" could mean 4 or 4000; write one of these',
  ],
  [
    [WORKLOAD_A, "gate: [p99 < 5.000 ms, opsPerSec > 100.000]"],
    '2:24: "100.000" could mean 100 or 100000; write one of these',
  ],
  [[WORKLOAD_A, "gate: [opsPerSec > 100,000]"], "2:24: "],
  [
    [WORKLOAD_A, SIM, "memory: 1GB"],
    "3:1: memory has no effect here; it applies only to target engine, processes, store",
  ],
  [
    [WORKLOAD_A, "store: redis://a", "memory: 1GB"],
    "3:9: a memory limit requires a store that ringbench starts",
  ],
  [
    ["workload: trace"],
    "1:11: the trace workload requires a file: {name: trace, trace: operations.csv}",
  ],
  [["workload: {name: trace, trace: gone.csv}"], "1:32: cannot read gone.csv: no such file"],
  [
    ["workload: {name: workloada, trace: a.csv}"],
    "1:36: a trace file requires the trace workload; select that workload, or remove this setting",
  ],
  [
    ["target: remote", "workload: {name: trace, trace: a.csv}", "addresses: [a:1]"],
    "2:25: trace has no effect here; it applies only to target " +
      "engine, sim, process, processes, store",
  ],
  [[WORKLOAD_A, "load: 5"], "2:7: expected a mapping of settings, received number"],
  [[WORKLOAD_A, "engine: []"], "2:9: the list is empty; specify at least one value"],
  [
    [WORKLOAD_A, "gate: [p99 is low, 7 %]"],
    '2:20: invalid metric "7 %"; examples: p99, readrandom p50, p99 < 5 ms, opsPerSec > 50k',
  ],
  [["placement: random"], '1:12: unknown strategy "random"; did you mean "random-tokens"?'],
  [["placement: {strategy: plain-random, nodes: 2}"], "1:44: 2 must be at least 3"],
  [
    ["staleness: {latency: lnkd-disk, r: 4}"],
    "1:36: cannot wait for 4 of 3 replicas; r and w must be at most 3",
  ],
  [["detection: {protocol: swim, loss: 5}"], '1:29: unknown setting "loss"'],
  [["target: computed"], "1:9: target computed requires `placement`, `detection` or `staleness`"],
  [
    [WORKLOAD_A, "detection: swim"],
    "1:1: workload has no effect here; it applies only to target engine, sim, process, processes",
  ],
  [[WORKLOAD_A, "target: engine", "placement: random-tokens"], "3:1: placement has no effect here"],
  [
    ["placement: {strategy: fixed-partitions, nodes: 1000, tokens: [10, 100]}"],
    "1:67: 1000 nodes with 100 partitions each exceed the ring's maximum of 65536 partitions",
  ],
  // Settings that conflict with each other, whatever else the file contains.
  [[WORKLOAD_A, "consistency: {r: 1}"], "2:14: r and w must be set together; specify both"],
  [
    [WORKLOAD_A, "consistency: {level: ONE, r: 1, w: 1}"],
    "2:22: level cannot be combined with r and w; remove r and w, or set them to levels instead",
  ],
  [
    [WORKLOAD_A, "load: {rate: 5, highest: {p99: 5ms}}"],
    "2:14: a rate cannot be combined with `highest`, which searches for it; remove one of them",
  ],
  [
    [WORKLOAD_A, "load: {highest: {from: 5}}"],
    "2:17: specify at least one latency limit, such as p99: 10ms",
  ],
  [
    [WORKLOAD_A, "target: engine", "cluster: {nodes: 3}"],
    "3:1: cluster has no effect here; it applies only to target sim, process, processes, remote",
  ],
  [
    [WORKLOAD_A, "store: {start: redis}", "engine: lsm"],
    "3:1: engine has no effect here; it applies only to target engine, sim, process, processes",
  ],
  [[WORKLOAD_A, "store: {start: redis}", "keyspace: {n: 1}"], "3:1: keyspace has no effect here"],
  [
    ["workload: {name: workloada, cold: true}", SIM],
    "1:29: cold has no effect here; it applies only to target engine, process",
  ],
  [["workload: {name: workloada, cold: 1}"], "1:35: expected true or false"],
  [
    ["workload: {name: workloada, cold: true, warmup: 5}"],
    "1:49: a cold store is measured without",
  ],
  [
    ['engine: "null"', "workload: {name: workloada, cold: true}"],
    "2:35: null does not store data in files, so a cold start is not supported; remove cold",
  ],
  [[WORKLOAD_A, "target: store"], "2:9: target store requires `store`, such as {start: redis}"],
  [
    [WORKLOAD_A, "target: remote"],
    "2:9: target remote requires the cluster's `addresses`, such as [10.0.0.1:7000]",
  ],
  [
    [WORKLOAD_A, "cluster: {latency: wan}"],
    "2:11: latency has no effect here; it applies only to target sim",
  ],
  // Values that are invalid in every combination of settings.
  [[WORKLOAD_A, "consistency: {r: [1, 4], w: 1}"], "2:22: R 4 exceeds N 3"],
  [[WORKLOAD_A, "keyspace: {n: 5}"], "2:15: N 5 requires at least 5 nodes, got 3"],
  [[WORKLOAD_A, "keyspace: {n: {eu: 1}}"], '2:15: no nodes in data centre "eu"; expected dc1'],
  [
    [WORKLOAD_A, "cluster: {wan: 40ms}"],
    "2:16: WAN delay requires several data centres, such as nodes: {eu: 3, us: 3}",
  ],
  [
    [WORKLOAD_A, "keyspace: {conflicts: linearizable}", "durability: os"],
    "2:23: a linearizable keyspace requires durability group or sync, so that votes survive",
  ],
  [
    [WORKLOAD_A, "consistency: ANY"],
    "2:14: level ANY is valid only for writes; use ONE or higher for a read",
  ],
  [
    ["workload: {name: workloadf, properties: {ringbench.compareandset: true}}"],
    "1:67: lsm: it does not support compare-and-set: remove ringbench.compareandset, or use Redis",
  ],
  [[WORKLOAD_A, "engine: lmdb"], "2:9: lmdb does not support durability os, only memory, group"],
  [
    [WORKLOAD_A, "target: sim", "engine: [lsm, lmdb]", "durability: group", NO_COSTS],
    "3:15: lmdb cannot run in",
  ],
  [
    [WORKLOAD_A, "target: sim", "engine: lmdb", "durability: group", NO_COSTS],
    "3:9: lmdb cannot run in virtual time",
  ],
  [
    [WORKLOAD_A, "target: process", "engine: 'null'"],
    "3:9: null cannot be used in a cluster, which requires persistence and scans",
  ],
  [
    [WORKLOAD_A, "target: sim", "cluster: {latency: lnkd-sdd}"],
    '3:20: unknown model "lnkd-sdd"; did you mean "lnkd-ssd"? (a file path is also accepted)',
  ],
  [
    [WORKLOAD_A, "cluster: {nodes: {eu: 1, us: 1}}"],
    "2:18: target process supports neither several data centres nor sloppy quorums; use target sim",
  ],
  [
    [WORKLOAD_A, "target: process", "cluster: {nodes: {eu: 1, us: 1}, wan: 5ms}"],
    "3:39: WAN delay is not supported on target process; " +
      "use target sim or processes, or remove wan",
  ],
  [[WORKLOAD_A, "consistency: {r: 1, w: 1, pw: [0, 4]}"], "2:35: PW 4 exceeds N 3"],
  // Engine settings.
  [
    [WORKLOAD_A, "engine: {name: lsm, tierd: [true, false]}"],
    '2:21: unknown lsm setting "tierd"; did you mean "tiered"?',
  ],
  [
    [WORKLOAD_A, "engine: {name: lsm, tiered: true, compaction: [tiered, leveled]}"],
    "2:56: conflicting settings for engine lsm: tiered is true, but compaction is leveled",
  ],
  [
    [WORKLOAD_A, "engine: [{name: lsm, level0Trigger: [4, 40]}]"],
    "2:41: setting level0Trigger of engine lsm must be an integer from 2 to 12, got 40",
  ],
  [
    [WORKLOAD_A, "target: sim", "engine: {name: lsm, memtableBytes: 8MiB}"],
    "3:36: conflicting settings for engine lsm: two memtables of 8388608 bytes exceed cacheBytes",
  ],
  [[WORKLOAD_A, "engine: {tiered: true}"], '2:9: setting "name" is missing'],
  // Faults.
  [
    [WORKLOAD_A, "faults: [{kind: kil, of: n1, at: 1s}]"],
    '2:17: unknown fault "kil"; did you mean "kill"?',
  ],
  [
    [WORKLOAD_A, SIM, "faults: [{kind: kill, of: n9, at: 1s}]"],
    '3:27: unknown node "n9"; expected one of n1, n2, n3',
  ],
  [
    [WORKLOAD_A, "faults: [{kind: slow, of: n1, at: 1s}]"],
    "2:17: fault slow is not supported on target process; use target sim",
  ],
  [
    [WORKLOAD_A, "target: processes", "faults: {a: [], b: [{kind: join, of: n1, at: 1s}]}"],
    "3:38: the next node to join must be n4, got n1",
  ],
  [
    [WORKLOAD_A, "faults: [{kind: leave, of: n1, at: 1s, for: 1s}]"],
    "2:45: join and leave faults have no duration; remove `for`",
  ],
  [
    ["workload: {name: workloada, time: 5s}", SIM, "faults: [{kind: kill, of: n1, at: 5s}]"],
    "3:35: the fault would never start, because the run ends after 5 s",
  ],
  // Command faults.
  [
    [WORKLOAD_A, "faults: [{kind: command, run: [x], at: 1s}]"],
    "2:17: fault command is not supported on target process",
  ],
  [
    [WORKLOAD_A, SIM, "faults: [{kind: kill, at: 1s}]"],
    "3:10: `of` is missing; specify the affected node",
  ],
  [
    [WORKLOAD_A, SIM, "faults: [{kind: kill, of: n1, run: [x], at: 1s}]"],
    "3:10: `run` and `undo` apply only to command faults; remove them",
  ],
  [
    [WORKLOAD_A, "faults: [{kind: command, at: 1s}]"],
    "2:10: a command fault requires `run`, such as [docker, kill, redis-2]",
  ],
  [
    [WORKLOAD_A, "faults: [{kind: command, run: x y, at: 1s}]"],
    "2:31: expected a list of arguments, such as [docker, kill, r1]",
  ],
  [
    [WORKLOAD_A, "faults: [{kind: command, run: [], at: 1s}]"],
    "2:31: the command must start with a program, such as [docker, kill, redis-2]",
  ],
  [
    [WORKLOAD_A, "faults: [{kind: command, run: [x], at: 1s, for: 1s}]"],
    "2:49: a command fault with a duration requires `undo`; add `undo`, or remove `for`",
  ],
  // `parts` holds named sub-experiments, which inherit the top-level settings. The error points to
  // where the setting was written.
  [["parts: {}"], "1:8: `parts` is empty; add a part, or remove the setting"],
  [["parts:", "  a: {engine: lsm}"], '2:6: setting "workload" is missing'],
  [[WORKLOAD_A, "consistency: {r: 4, w: 1}", "parts: {a: {target: sim}}"], "2:18: R 4 exceeds N 3"],
  [[WORKLOAD_A, "parts:", "  a: {consistency: {r: 4, w: 1}}"], "3:24: R 4 exceeds N 3"],
])("reports the position and cause of the mistake in %j", async (lines, message) => {
  await expect(planYamlLines(...lines)).rejects.toThrow(message);
});

test("reports all mistakes, in the order of the file", async () => {
  const lines = ["target: simm", "workload: {name: workloada, valeu: 5}", "repeat: x"];
  await expect(planYamlLines(...lines)).rejects.toThrow(
    '1:9: unknown target "simm"; did you mean "sim"? ' +
      '2:29: unknown setting "valeu"; did you mean "value"? ' +
      '3:9: "x" is not an integer, such as 5000 or 1M',
  );
});

test("rejects an experiment with too many combinations to fit in memory", async () => {
  const list = `[${Array.from({ length: 60 }, (_, i) => i + 1).join(", ")}]`;
  const sizes = ["records", "operations", "value"].map((size) => `${size}: ${list}`).join(", ");
  await expect(planYamlLines(`workload: {name: workloada, ${sizes}}`)).rejects.toThrow(
    "1:1: the experiment has more than 100000 combinations",
  );
});
