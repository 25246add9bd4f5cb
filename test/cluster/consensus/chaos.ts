// Runs one seed of the register simulation: it builds a cluster, injects faults, runs clients, and
// checks the resulting history.

import { checkLinearizability } from "../../../cluster/checking/linearizability.ts";
import type { NodeId, RandomStream } from "../../../cluster/runtime.ts";
import {
  checkProcessErrors,
  checkRequestLiveness,
} from "../../../cluster/simulation/checkers/liveness.ts";
import type { SimulatedFault } from "../../../cluster/simulation/world/faults.ts";
import { drawFaults } from "../../../cluster/simulation/world/nemesis.ts";
import { drawNodes, loadEngines } from "../../../cluster/simulation/world/stores.ts";
import { World } from "../../../cluster/simulation/world/world.ts";
import { Random } from "../../../workloads/random.ts";
import { PlanChange } from "./plan-change.ts";
import { RegisterProcess } from "./register-process.ts";
import { startSessions } from "./sessions.ts";

const FAULT_KINDS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "partition", "one-way", "clog", "slow-node", "slow-disk"] as const),
  // A "blackout" cuts the power of all nodes at once.
  ...(["kill", "kill-in-write", "power-loss", "blackout", "clock-jump"] as const),
];
const KEYS = Array.from({ length: 10 }, (_, i) => `k${i}`);
/**
 * The time from the end of the faults until the clients' final reads (RECOVERY_MS), and until the
 * end of the run (QUIET_MS).
 */
const RECOVERY_MS = 4000;
const QUIET_MS = 9000;

export interface ChaosResult {
  /** The violations, each prefixed with the name of its checker. */
  readonly violations: readonly string[];
  /** How often each coverage probe was reached, by label. */
  readonly marks: Readonly<Record<string, number>>;
  /** The number of injected faults, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  readonly operations: number;
  /** A hash of the run's trace, which is equal for equal seeds. */
  readonly digest: string;
  /** The number of events that the scheduler ran. */
  readonly events: number;
  /** The number of completed changes of the voters. */
  readonly changes: number;
}

export interface ChaosOptions {
  /** The name of a bug to inject into the registers. */
  readonly planted?: string | undefined;
  /**
   * Uses five nodes, and repeatedly moves the voters between the first three and the last three.
   */
  readonly changesPlan?: boolean;
}

export async function runRegisterChaos(
  seed: number,
  chaosMs: number,
  { planted, changesPlan = false }: ChaosOptions = {},
): Promise<ChaosResult> {
  const random = new Random(seed);
  const configRandom = random.split("shape");
  const count = changesPlan ? 5 : 3 + configRandom.nextBelow(3);
  const voters = !changesPlan && count === 5 && configRandom.nextBelow(2) === 0 ? 5 : 3;
  const nodeSpecs = drawNodes(configRandom, count);
  const nodes = nodeSpecs.map(({ id }) => id);
  const modules = await loadEngines(nodeSpecs);
  const faults = drawChaos(random.split("faults"), nodes, voters, chaosMs);
  // In a recovery walk, a replacement disk lists its peers' keys and recovers each of them.
  const hasRecoveryWalk = configRandom.nextBelow(4) > 0 || changesPlan;
  const change = changesPlan ? new PlanChange(nodes, random.split("plan")) : undefined;
  const processes = new Map<NodeId, RegisterProcess>();
  const world = new World({
    random,
    nodes,
    faults,
    planted,
    boot: (runtime, watch) => {
      const process = new RegisterProcess(runtime, {
        module: modules.get(runtime.nodeId)!,
        getVoters: (node, key) =>
          change?.getVoters(node) ?? { voters: pickVoters(nodes, key, voters) },
        // These keys cover every list of voters, so a replaced disk can find all its peers.
        sampleKeys: hasRecoveryWalk ? KEYS : undefined,
        voters,
        watch,
      });
      processes.set(runtime.nodeId, process);
      return process;
    },
  });
  const options = {
    sessions: 3 + configRandom.nextBelow(4),
    keys: KEYS.slice(0, 1 + configRandom.nextBelow(KEYS.length)),
    pauseMaxMs: 20 + configRandom.nextBelow(150),
    attemptMs: [5, 100, 350][configRandom.nextBelow(3)]!,
    idleAtMs: chaosMs + 300,
    finalReadsAtMs: chaosMs + RECOVERY_MS,
  };
  change?.start(world, processes);
  const history = startSessions(world, nodes, options, random.split("clients"));
  await world.run(chaosMs, QUIET_MS);
  const linearizability = checkLinearizability(history, {
    model: "cas-register",
    statesMax: 2_000_000,
  });
  const verdicts = [
    linearizability,
    checkRequestLiveness(history, chaosMs + RECOVERY_MS),
    checkProcessErrors(world),
  ];
  const violations = verdicts.flatMap(({ checker, violations, undecided }) => [
    ...violations.map(({ message }) => `${checker}: ${message}`),
    ...undecided.map((key) => `${checker}: key ${key} is undecided`),
  ]);
  return {
    violations,
    marks: world.probes.marks(),
    faults: world.counts.byKind(),
    operations: history.filter(({ type }) => type === "invoke").length,
    digest: world.trace.digest(),
    events: world.scheduler.events,
    changes: change?.changes ?? 0,
  };
}

/**
 * Returns the given number of consecutive nodes, starting at the index given by the key's number.
 */
function pickVoters(nodes: readonly NodeId[], key: string, voters: number): NodeId[] {
  const first = Number(key.slice(1));
  return Array.from({ length: voters }, (_, i) => nodes[(first + i) % nodes.length]!);
}

/**
 * Draws the faults of a run. Only a minority of voters lose their disks: at most one of three, or
 * two of five.
 */
function drawChaos(
  random: RandomStream,
  nodes: readonly NodeId[],
  voters: number,
  chaosMs: number,
): SimulatedFault[] {
  const everyMs = 300 + random.nextBelow(1500);
  const settings = { nodes, chaosMs, kinds: FAULT_KINDS, deadMax: nodes.length, everyMs };
  const faults = drawFaults(random, settings);
  const diskLossNodes = nodes.slice(0, random.nextBelow((voters + 1) / 2));
  for (const node of diskLossNodes) {
    const losses = 1 + random.nextBelow(2);
    for (let i = 0; i < losses; i++) {
      const atMs = Math.floor((chaosMs * (i + 0.2 + random.nextDouble() / 2)) / (losses + 1));
      const forMs = 20 + random.nextBelow(1500);
      faults.push({ kind: "disk-loss", atMs, forMs, node });
      if (random.nextBelow(2) === 0)
        faults.push(...drawPartitionsAroundLoss(random, nodes, node, atMs + forMs));
    }
  }
  return faults.sort((a, b) => a.atMs - b.atMs);
}

/**
 * Draws two partitions around a disk loss. One node misses the writes before the loss, and another
 * is cut off soon after the replacement disk has registered with its peers. If the replacement disk
 * wrongly voted on lost keys, it would then form a majority with the node that missed the writes.
 */
function drawPartitionsAroundLoss(
  random: RandomStream,
  nodes: readonly NodeId[],
  diskLossNode: NodeId,
  restartMs: number,
): SimulatedFault[] {
  const others = nodes.filter((node) => node !== diskLossNode);
  const first = others[random.nextBelow(others.length)]!;
  const second = others[random.nextBelow(others.length)]!;
  const atMs = Math.max(1, restartMs - 2500);
  const secondPartitionMs = restartMs + 50 + random.nextBelow(400);
  return [
    { kind: "partition", atMs, forMs: restartMs - atMs, group: [first] },
    { kind: "partition", atMs: secondPartitionMs, forMs: 1500, group: [second] },
  ];
}
