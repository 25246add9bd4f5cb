// Generates a random schedule of faults, which fault-injector.ts injects.
//
// Steps:
//  1. The seed enables or disables each kind of fault, so some runs have many kinds and others only
//     one (swarm testing: Groce et al., ISSTA 2012).
//  2. Faults begin at random times in the chaos phase, and end within it.
//  3. At most `deadMax` machines are down at a time, so that the rest can make progress. A blackout
//     affects all machines, and happens only when none is down. No machine has two crash faults at
//     a time.

import type { NodeId, RandomStream } from "../../runtime.ts";
import type { SimulatedFault } from "./faults.ts";

export interface ChaosSettings {
  readonly nodes: readonly NodeId[];
  /** The duration of the chaos phase. All faults end by this time. */
  readonly chaosMs: number;
  readonly kinds: readonly SimulatedFault["kind"][];
  /** The maximum number of machines that are down at a time. */
  readonly deadMax: number;
  /** The mean time between the beginnings of two faults. */
  readonly everyMs: number;
}

const DURATION_SPREAD_MS = 3000;
const BITS_MAX = 100;
/** The time that a starting process needs to open its files. */
const STARTUP_MS = 1000;

/** The kinds of faults that kill a process. A new process starts when the fault ends. */
const CRASH_FAULT_KINDS: ReadonlySet<SimulatedFault["kind"]> = new Set([
  ...(["kill", "kill-in-write", "power-loss", "disk-loss", "blackout"] as const),
]);

/** The kinds of faults that lose no acknowledged write at STORE_DURABILITY. */
export const DEFAULT_FAULT_KINDS: readonly SimulatedFault["kind"][] = [
  ...(["flaky", "partition", "one-way", "clog", "slow-node", "slow-disk"] as const),
  ...(["kill", "kill-in-write", "power-loss"] as const),
];

export function drawFaults(random: RandomStream, settings: ChaosSettings): SimulatedFault[] {
  const { nodes, chaosMs, kinds, everyMs } = settings;
  const swarm = random.split("kinds");
  const enabledKinds = kinds.filter((kind) => swarm.split(kind).nextBelow(4) > 0);
  if (enabledKinds.length === 0) return [];
  const faults: SimulatedFault[] = [];
  const downUntil: { node: NodeId; untilMs: number }[] = [];
  for (let atMs = 1 + random.nextBelow(everyMs); atMs < chaosMs;) {
    const kind = enabledKinds[random.nextBelow(enabledKinds.length)]!;
    const forMs = Math.min(50 + random.nextBelow(DURATION_SPREAD_MS), chaosMs - atMs);
    const node = nodes[random.nextBelow(nodes.length)]!;
    const crashed = listCrashedNodes(kind, node, nodes);
    const down = downUntil.filter(({ untilMs }) => untilMs >= atMs);
    const areTargetsUp = !down.some((it) => crashed.includes(it.node));
    if (crashed.length === 0 || (areTargetsUp && down.length < settings.deadMax)) {
      for (const crashedNode of crashed)
        downUntil.push({ node: crashedNode, untilMs: atMs + forMs });
      faults.push(drawFault(random, kind, { atMs, forMs, node, nodes }));
    }
    atMs += 1 + random.nextBelow(2 * everyMs);
  }
  return faults;
}

/** Returns the faults without the crashes of these nodes. */
export function omitCrashes(
  faults: readonly SimulatedFault[],
  nodes: readonly NodeId[],
): readonly SimulatedFault[] {
  return faults.filter((fault) => {
    return !CRASH_FAULT_KINDS.has(fault.kind) || !("node" in fault) || !nodes.includes(fault.node);
  });
}

/**
 * Removes the full-disk faults during which the machine would restart. A process that has no free
 * space for its files exits at startup, and only an operator would start it again.
 */
export function dropFullDisksAtStartup(faults: readonly SimulatedFault[]): SimulatedFault[] {
  return faults.filter((fault) => {
    return fault.kind !== "full-disk" || !faults.some((other) => isCrashWithin(other, fault));
  });
}

/**
 * Whether `fault` crashes the node during the given period. A restart shortly before the period
 * also counts, because a starting node opens and creates files.
 */
function isCrashWithin(
  fault: SimulatedFault,
  { node, atMs, forMs }: { readonly node: NodeId; readonly atMs: number; readonly forMs: number },
): boolean {
  if (!CRASH_FAULT_KINDS.has(fault.kind) || !("forMs" in fault)) return false;
  const affectsNode = fault.kind === "blackout" || ("node" in fault && fault.node === node);
  return affectsNode && fault.atMs <= atMs + forMs && fault.atMs + fault.forMs + STARTUP_MS >= atMs;
}

/** Returns the nodes that are down during the fault. */
function listCrashedNodes(
  kind: SimulatedFault["kind"],
  node: NodeId,
  nodes: readonly NodeId[],
): readonly NodeId[] {
  if (kind === "blackout") return nodes;
  return CRASH_FAULT_KINDS.has(kind) ? [node] : [];
}

interface FaultContext {
  readonly atMs: number;
  readonly forMs: number;
  readonly node: NodeId;
  readonly nodes: readonly NodeId[];
}

function drawFault(
  random: RandomStream,
  kind: SimulatedFault["kind"],
  context: FaultContext,
): SimulatedFault {
  const { atMs, forMs, node, nodes } = context;
  const other =
    nodes[(nodes.indexOf(node) + 1 + random.nextBelow(nodes.length - 1)) % nodes.length]!;
  switch (kind) {
    case "flaky": {
      const lossPercent = random.nextBelow(20);
      const duplicatePercent = random.nextBelow(20);
      const reorderPercent = random.nextBelow(20);
      return { kind, atMs, forMs, lossPercent, duplicatePercent, reorderPercent };
    }
    case "partition": {
      const group = nodes.filter(() => random.nextBelow(2) === 0);
      // A partition needs nodes on both sides.
      return { kind, atMs, forMs, group: group.length % nodes.length === 0 ? [node] : group };
    }
    case "one-way":
    case "clog":
      return { kind, atMs, forMs, from: node, to: other };
    case "ring": {
      const order = [...nodes.slice(nodes.indexOf(node)), ...nodes.slice(0, nodes.indexOf(node))];
      return { kind, atMs, forMs, order, reach: Math.ceil(nodes.length / 4) };
    }
    case "slow-node":
      return { kind, atMs, forMs, node, factor: 2 + random.nextBelow(50) };
    case "full-disk":
      return { kind, atMs, forMs, node, freeBytes: random.nextBelow(4096) };
    case "noise":
      return { kind, atMs, forMs, node, datagrams: 1 + random.nextBelow(20) };
    case "slow-disk":
      return { kind, atMs, forMs, factor: 2 + random.nextBelow(500) };
    case "kill-in-write":
      return {
        kind,
        atMs,
        forMs,
        node,
        changes: 1 + random.nextBelow(6),
        writtenPercent: random.nextBelow(100),
      };
    case "blackout":
      return { kind, atMs, forMs };
    case "corruption":
      return { kind, atMs, node, bits: 1 + random.nextBelow(BITS_MAX) };
    case "clock-jump":
      return { kind, atMs, node, byMs: random.nextBelow(20_000) - 10_000 };
    case "backup":
      return { kind, atMs, action: "copy" };
    case "restore":
      return { kind, atMs, forMs, node, copiedAtMs: random.nextBelow(atMs) };
    default:
      return { kind, atMs, forMs, node };
  }
}
