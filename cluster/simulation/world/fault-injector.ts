// Injects the faults of a schedule. Faults of the same kind may overlap: each adds its effect when
// it begins, and removes exactly that effect when it ends.

import type { NodeId } from "../../runtime.ts";
import type {
  FlakyFault,
  NodeClogFault,
  NoiseFault,
  PartitionFault,
  RingFault,
  SimulatedFault,
} from "./faults.ts";
import type { SimulatedMachine } from "./machine.ts";
import type { SimulatedNetwork } from "./network.ts";
import type { Scheduler } from "./scheduler.ts";

interface FaultTarget {
  readonly scheduler: Scheduler;
  readonly network: SimulatedNetwork;
  readonly machines: ReadonlyMap<NodeId, SimulatedMachine>;
}

interface ScheduleTarget extends FaultTarget {
  readonly onFault: (fault: SimulatedFault, phase: "begin" | "end") => void;
  /** Called before a fault begins; returning false skips the fault. Default: all are allowed. */
  readonly allows?: ((fault: SimulatedFault) => boolean) | undefined;
}

export function scheduleFaults(target: ScheduleTarget, faults: readonly SimulatedFault[]): void {
  for (const fault of faults) {
    let isAllowed = true;
    if (fault.kind === "restore") {
      const machine = getMachine(target, fault.node);
      scheduleAt(target, fault.copiedAtMs, () => machine.copyDisk());
    }
    scheduleAt(target, fault.atMs, () => {
      isAllowed = target.allows?.(fault) ?? true;
      if (!isAllowed) return;
      target.onFault(fault, "begin");
      beginFault(target, fault);
    });
    if (!("forMs" in fault)) continue;
    scheduleAt(target, fault.atMs + fault.forMs, () => {
      if (!isAllowed) return;
      target.onFault(fault, "end");
      endFault(target, fault);
    });
  }
}

/** Schedules a callback at an absolute virtual time. */
function scheduleAt({ scheduler }: FaultTarget, atMs: number, callback: () => void): void {
  // Round, because converting the current time from ms to µs may give a value slightly in the past.
  scheduler.schedule(Math.round(atMs * 1000) - scheduler.nowUs, callback);
}

export function beginFault(target: FaultTarget, fault: SimulatedFault): void {
  const { network } = target;
  switch (fault.kind) {
    case "flaky":
      addFlaky(target, fault, 1);
      return;
    case "partition":
    case "ring":
      adjustPartition(target, fault, 1);
      return;
    case "one-way":
      network.link(fault.from, fault.to).oneWayCuts++;
      return;
    case "clog-node":
      clogNode(target, fault);
      return;
    case "full-disk":
      getMachine(target, fault.node).limitDisk(fault.freeBytes);
      return;
    case "noise":
      sendNoise(target, fault);
      return;
    case "clog": {
      const link = network.link(fault.from, fault.to);
      const untilUs = (fault.atMs + fault.forMs) * 1000;
      link.cloggedUntilUs = Math.max(link.cloggedUntilUs, untilUs);
      return;
    }
    case "slow-node":
      network.addSlowness(fault.node, fault.factor - 1);
      return;
    case "slow-disk":
      for (const machine of target.machines.values()) machine.addDiskSlowness(fault.factor - 1);
      return;
    case "clock-jump":
      getMachine(target, fault.node).wallClock.jump(fault.byMs * 1000);
      return;
    case "corruption":
      getMachine(target, fault.node).corruptDisk(fault.bits, fault.share);
      return;
    case "kill-in-write":
      getMachine(target, fault.node).killInWrite(fault.changes, fault.writtenPercent / 100);
      return;
    case "restart":
      getMachine(target, fault.node).stop();
      return;
    case "kill":
      getMachine(target, fault.node).kill();
      return;
    case "power-loss":
      getMachine(target, fault.node).losePower();
      return;
    case "disk-loss":
      getMachine(target, fault.node).loseDisk();
      return;
    case "restore":
      getMachine(target, fault.node).restoreDisk();
      return;
    case "blackout":
      for (const machine of target.machines.values()) machine.losePower();
  }
}

/** Ends a fault, even before its time. The datagrams that a clog has held back stay delayed. */
export function revertFault(target: FaultTarget, fault: SimulatedFault): void {
  endFault(target, fault);
  if (fault.kind !== "clog-node") return;
  for (const other of target.network.nodes) {
    target.network.link(fault.node, other).cloggedUntilUs = 0;
    target.network.link(other, fault.node).cloggedUntilUs = 0;
  }
}

function endFault(target: FaultTarget, fault: SimulatedFault): void {
  const { network } = target;
  switch (fault.kind) {
    case "flaky":
      addFlaky(target, fault, -1);
      return;
    case "partition":
    case "ring":
      adjustPartition(target, fault, -1);
      return;
    case "full-disk":
      getMachine(target, fault.node).limitDisk(Number.POSITIVE_INFINITY);
      return;
    case "one-way":
      network.link(fault.from, fault.to).oneWayCuts--;
      return;
    case "slow-node":
      network.addSlowness(fault.node, 1 - fault.factor);
      return;
    case "slow-disk":
      for (const machine of target.machines.values()) machine.addDiskSlowness(1 - fault.factor);
      return;
    case "kill-in-write":
    case "kill":
    case "restart":
    case "power-loss":
    case "disk-loss":
    case "restore":
      getMachine(target, fault.node).recover();
      return;
    case "blackout":
      for (const machine of target.machines.values()) machine.recover();
  }
}

/**
 * Adds (`by` = 1) or removes (-1) message loss, duplication and reordering on all links, including
 * those of clients.
 */
function addFlaky(target: FaultTarget, fault: FlakyFault, by: 1 | -1): void {
  const { nodes } = target.network;
  for (const from of nodes) {
    for (const to of nodes) {
      if (from === to) continue;
      const link = target.network.link(from, to);
      link.lossPercent += by * fault.lossPercent;
      link.duplicatePercent += by * fault.duplicatePercent;
      link.reorderPercent += by * fault.reorderPercent;
    }
  }
}

function adjustPartition(target: FaultTarget, fault: PartitionFault | RingFault, by: 1 | -1): void {
  for (const [a, b] of fault.kind === "ring"
    ? listDistantPairs(fault)
    : listPartitionedPairs(target, fault)) {
    target.network.link(a, b).partitions += by;
    target.network.link(b, a).partitions += by;
  }
}

function listPartitionedPairs(
  target: FaultTarget,
  { group, bridge }: PartitionFault,
): [NodeId, NodeId][] {
  const others = [...target.machines.keys()].filter((node) => !group.includes(node));
  const outside = others.filter((node) => node !== bridge);
  return group.flatMap((inside) => outside.map((other): [NodeId, NodeId] => [inside, other]));
}

function listDistantPairs({ order, reach }: RingFault): [NodeId, NodeId][] {
  const pairs: [NodeId, NodeId][] = [];
  for (let i = 0; i < order.length; i++) {
    for (let k = i + reach + 1; k < order.length; k++) {
      if (order.length - (k - i) > reach) pairs.push([order[i]!, order[k]!]);
    }
  }
  return pairs;
}

/** Clogs all links to and from the node, including those of clients. */
function clogNode({ network }: FaultTarget, { node, atMs, forMs }: NodeClogFault): void {
  const untilUs = (atMs + forMs) * 1000;
  for (const other of network.nodes) {
    if (other === node) continue;
    for (const link of [network.link(node, other), network.link(other, node)]) {
      link.cloggedUntilUs = Math.max(link.cloggedUntilUs, untilUs);
    }
  }
}

/** Sends malformed datagrams that begin like a message, spread over the duration of the fault. */
function sendNoise(target: FaultTarget, { node, datagrams, atMs, forMs }: NoiseFault): void {
  for (let i = 0; i < datagrams; i++) {
    const length = (i * 7) % 40;
    const noise = Uint8Array.from({ length }, (_, at) => Math.imul(atMs + i, 2 * at + 1) >>> 7);
    if (length > 0) noise[0] = (atMs + i) % 64;
    target.scheduler.schedule((forMs * 1000 * i) / datagrams, () => {
      getMachine(target, node).receiveNoise(noise);
    });
  }
}

function getMachine(target: FaultTarget, node: NodeId): SimulatedMachine {
  return target.machines.get(node)!;
}
