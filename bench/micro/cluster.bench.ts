// Hot paths of the cluster and of its simulator.

import { fixedPartitions } from "../../cluster/ring/fixed-partitions.ts";
import { plan } from "../../cluster/ring/plan.ts";
import { positionOf } from "../../cluster/ring/position.ts";
import { PreferenceLists } from "../../cluster/ring/preference-list.ts";
import { randomTokens } from "../../cluster/ring/random-tokens.ts";
import { FaultCounts } from "../../cluster/simulation/world/faults.ts";
import { SimulatedNetwork } from "../../cluster/simulation/world/network.ts";
import { Scheduler } from "../../cluster/simulation/world/scheduler.ts";
import { RunTrace } from "../../cluster/simulation/world/trace.ts";
import { ActorEpochs } from "../../cluster/versioning/actor-epochs.ts";
import type { DvvSet } from "../../cluster/versioning/dvv-set.ts";
import { type ConflictPolicy, createPolicy } from "../../cluster/versioning/policy.ts";
import { ReplicaVersions } from "../../cluster/versioning/replica-versions.ts";
import { MemoryDisk } from "../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../workloads/random.ts";
import type { MicroBenchmark } from "./micro-benchmark.ts";

const OPERATIONS = 5000;
/**
 * The benchmarks cycle through many keys, so that the branch predictor cannot learn a single one.
 */
const KEYS = 500;
const VALUE = new Uint8Array(100).fill(7);
/** Base of the actors' epochs. An actor is a node together with an epoch (its incarnation). */
const EPOCH = 2 ** 47;
const LATER_MS = 1_700_000_000_200;
const CLIENT = 2 ** 46;

/**
 * Encoding, decoding and merging the versions of one key: two actors with a value of 100 B each,
 * and the request ids of two overwritten writes per actor, which are kept to recognise retries.
 */
export async function createVersionBenchmarks(): Promise<MicroBenchmark[]> {
  return (["dvv", "vector-clock", "lww"] as const).flatMap((name) => {
    const policy = createPolicy(name);
    const keys = Array.from({ length: KEYS }, (_, key) => key);
    const first = keys.map((key) => writeAt(policy, key, "node-1", 3 + (key % 3)));
    const second = keys.map((key) => writeAt(policy, key, "node-2", 3 + (key % 2)));
    const both = keys.map((key) => policy.merge(first[key]!, second[key]!));
    // A later write by the first actor that supersedes both siblings, to be applied to a replica
    // that holds both.
    const later = keys.map((key) => {
      const result = policy.update(both[key]!, {
        value: VALUE,
        context: policy.read(both[key]!).context,
        request: { client: CLIENT + key, number: 1000 * key + 999 },
        actor: { node: "node-1", epoch: EPOCH + key },
        nowWallMs: 1_700_000_000_100,
      });
      if (result.outcome === "refused") throw new Error("the conflict policy rejected a write");
      return result.set;
    });
    const bytes = both.map((set) => policy.encode(set));
    const sent = later.map((set) => policy.encode(set));
    const replica = createReplica(policy);
    const stored = bytes.map((encoded) => replica.apply(undefined, encoded, LATER_MS).record);
    const meanBytes = bytes.reduce((sum, { length }) => sum + length, 0) / KEYS;
    const benchmark = (what: string, run: (key: number) => unknown): MicroBenchmark => ({
      name: `${name}: ${what}`,
      operations: OPERATIONS,
      run() {
        for (let i = 0; i < OPERATIONS; i++) run(i % KEYS);
      },
    });
    return [
      benchmark(`encode ${meanBytes.toFixed(0)} B`, (key) => policy.encode(both[key]!)),
      benchmark("decode", (key) => policy.decode(bytes[key]!)),
      benchmark("merge two siblings", (key) => policy.merge(first[key]!, second[key]!)),
      benchmark("merge a later write", (key) => policy.merge(both[key]!, later[key]!)),
      benchmark("replicate a later write", (key) => {
        return replica.apply(stored[key]!, sent[key]!, LATER_MS);
      }),
    ];
  });
}

function createReplica(policy: ConflictPolicy): ReplicaVersions {
  const files = new MemoryDisk().mount();
  const location = { files, dir: "/epochs", node: "node-3" };
  const epochs = new ActorEpochs({ ...location, random: new Random(1), nowWallMs: 0 });
  return new ReplicaVersions({ policy, epochs });
}

/** Applies `writes` writes at one actor, each with the context of the previous write. */
function writeAt(policy: ConflictPolicy, key: number, node: string, writes: number): DvvSet {
  let set: DvvSet | undefined;
  for (let i = 0; i < writes; i++) {
    const result = policy.update(set, {
      value: VALUE,
      ...(set === undefined ? {} : { context: policy.read(set).context }),
      request: { client: CLIENT + key, number: 1000 * key + i },
      actor: { node, epoch: EPOCH + key },
      nowWallMs: 1_700_000_000_000 + i,
    });
    if (result.outcome === "refused") throw new Error("the conflict policy rejected a write");
    set = result.set;
  }
  return set!;
}

const RING_NODES = 24;
const CALLS = 10_000;

/** Finding the vnode and the replicas of a key. */
export async function createRingBenchmarks(): Promise<MicroBenchmark[]> {
  const random = new Random(1);
  const nodes = Array.from({ length: RING_NODES }, (_, i) => {
    return { id: `n${i}`, capacity: 1, rack: `r${i % 6}`, dc: "a" };
  });
  const rules = { replicas: { a: 3 } };
  const keys = Array.from({ length: CALLS }, (_, i) => new TextEncoder().encode(`user${i}`));
  const positions = Uint32Array.from(keys, positionOf);
  const strategies = [fixedPartitions(8192), randomTokens(256)];
  // Results are summed up, so that the compiler cannot remove the lookups.
  const found = new Float64Array(1);
  return strategies.flatMap((strategy) => {
    const { ring } = plan(undefined, nodes, rules, strategy, random.split(strategy.name));
    const lists = new PreferenceLists(ring, rules.replicas);
    const label = `${strategy.name}, ${ring.tokens.length} vnodes`;
    return [
      {
        name: `lookup: ${label}`,
        operations: CALLS,
        run() {
          for (let i = 0; i < CALLS; i++) found[0]! += ring.lookup(positions[i]!);
        },
      },
      {
        name: `replicas of a key: ${label}`,
        operations: CALLS,
        run() {
          for (let i = 0; i < CALLS; i++) found[0]! += lists.of(positionOf(keys[i]!)).nodes.length;
        },
      },
    ];
  });
}

const EVENTS = 100_000;
const NODES = ["a", "b", "c", "d", "e"];

/** The simulator's scheduler and network alone, without any cluster code. */
export async function createSimulationBenchmarks(): Promise<MicroBenchmark[]> {
  return [
    {
      name: "run a simulated event, with 1,000 events queued",
      operations: EVENTS,
      async run() {
        const scheduler = new Scheduler(new Random(1));
        let remaining = EVENTS;
        const reschedule = (): void => {
          if (remaining-- > 1000) scheduler.schedule(1 + (remaining % 97), reschedule, "plain");
        };
        for (let i = 0; i < 1000; i++) scheduler.schedule(i, reschedule, "plain");
        await scheduler.run(Number.MAX_SAFE_INTEGER);
      },
    },
    {
      name: "deliver and log a simulated message (5 nodes)",
      operations: EVENTS,
      async run() {
        const random = new Random(1);
        const scheduler = new Scheduler(random.split("ties"));
        const counts = new FaultCounts();
        const network = new SimulatedNetwork(scheduler, random.split("network"), counts);
        const trace = new RunTrace();
        const datagram = new Uint8Array(16);
        let remaining = EVENTS;
        for (const [i, node] of NODES.entries()) {
          const receive = (from: string): boolean => {
            trace.add(scheduler.nowUs, i, 1, remaining);
            if (remaining-- > 0) network.send(node, from, datagram);
            return true;
          };
          network.attach(node, receive, "plain");
        }
        for (const from of NODES) {
          for (const to of NODES) network.send(from, to, datagram);
        }
        await scheduler.run(Number.MAX_SAFE_INTEGER);
      },
    },
  ];
}
