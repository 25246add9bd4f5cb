// Injects the faults of a schedule. Faults of the same kind may overlap: each adds its effect when
// it begins, and removes exactly that effect when it ends.

import type { NodeId } from "../../runtime.ts";
import type {
  FlakyFault,
  NoiseFault,
  PartitionFault,
  RingFault,
  SimulatedFault,
} from "./faults.ts";
import { getFaultEndMs } from "./faults.ts";
import type { SimulatedMachine } from "./machine.ts";
import type { LinkState, SimulatedNetwork } from "./network.ts";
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
  adjustEffect(target, fault, 1);
  switch (fault.kind) {
    case "clog":
      clogLink(target.network.link(fault.from, fault.to), fault);
      return;
    case "clog-node":
      for (const link of listLinks(target, fault.node)) clogLink(link, fault);
      return;
    case "full-disk":
      getMachine(target, fault.node).limitDisk(fault.freeBytes);
      return;
    case "noise":
      sendNoise(target, fault);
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
  for (const link of listLinks(target, fault.node)) link.cloggedUntilUs = 0;
}

function endFault(target: FaultTarget, fault: SimulatedFault): void {
  adjustEffect(target, fault, -1);
  switch (fault.kind) {
    case "full-disk":
      getMachine(target, fault.node).limitDisk(Number.POSITIVE_INFINITY);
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

/** Adds (`by` = 1) or removes (-1) the effect of a fault whose effects add up. */
function adjustEffect(target: FaultTarget, fault: SimulatedFault, by: 1 | -1): void {
  const { network, machines } = target;
  switch (fault.kind) {
    case "flaky":
      addFlaky(target, fault, by);
      return;
    case "partition":
    case "ring":
      adjustPartition(target, fault, by);
      return;
    case "one-way":
      network.link(fault.from, fault.to).oneWayCuts += by;
      return;
    case "slow-node":
      network.addSlowness(fault.node, by * (fault.factor - 1));
      return;
    case "slow-disk":
      for (const machine of machines.values()) machine.addDiskSlowness(by * (fault.factor - 1));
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

/** Returns all links to and from the node, including those of clients. */
function listLinks({ network }: FaultTarget, node: NodeId): LinkState[] {
  const others = network.nodes.filter((other) => other !== node);
  return others.flatMap((other) => [network.link(node, other), network.link(other, node)]);
}

function clogLink(link: LinkState, fault: SimulatedFault): void {
  link.cloggedUntilUs = Math.max(link.cloggedUntilUs, getFaultEndMs(fault) * 1000);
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
