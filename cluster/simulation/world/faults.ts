// Faults are plain data, so that a schedule can be printed, shrunk and replayed. `FaultCounts`
// counts how often each kind had an effect.

import type { NodeId } from "../../runtime.ts";

/** A subset of keys: those whose hash modulo `divisor` equals `remainder`. */
export type KeySubset = readonly [remainder: number, divisor: number];

interface FaultPeriod {
  readonly atMs: number;
  readonly forMs: number;
}

/** All links, including those of clients, lose, duplicate and reorder messages. */
export interface FlakyFault extends FaultPeriod {
  readonly kind: "flaky";
  readonly lossPercent: number;
  readonly duplicatePercent: number;
  readonly reorderPercent: number;
}

/** Nodes in `group` and nodes outside it cannot reach each other; `bridge` can reach both sides. */
export interface PartitionFault extends FaultPeriod {
  readonly kind: "partition";
  readonly group: readonly NodeId[];
  readonly bridge?: NodeId;
}

/** The nodes form a circle in `order`; each reaches only those at most `reach` positions away. */
export interface RingFault extends FaultPeriod {
  readonly kind: "ring";
  readonly order: readonly NodeId[];
  readonly reach: number;
}

/** Messages from `from` do not reach `to`. */
interface OneWayFault extends FaultPeriod {
  readonly kind: "one-way";
  readonly from: NodeId;
  readonly to: NodeId;
}

/** Messages on this link arrive after the end of the fault. */
interface ClogFault extends FaultPeriod {
  readonly kind: "clog";
  readonly from: NodeId;
  readonly to: NodeId;
}

/** Messages to and from this node arrive after the end of the fault. */
interface NodeClogFault extends FaultPeriod {
  readonly kind: "clog-node";
  readonly node: NodeId;
}

export interface SlowFault extends FaultPeriod {
  readonly kind: "slow-node";
  readonly node: NodeId;
  readonly factor: number;
}

/** Every sync takes `factor` times as long on all nodes, as if they shared their storage. */
interface SlowDiskFault extends FaultPeriod {
  readonly kind: "slow-disk";
  readonly factor: number;
}

/** The disk has only `freeBytes` of free space until the end of the fault. */
interface FullDiskFault extends FaultPeriod {
  readonly kind: "full-disk";
  readonly node: NodeId;
  readonly freeBytes: number;
}

/** The node receives malformed datagrams. */
export interface NoiseFault extends FaultPeriod {
  readonly kind: "noise";
  readonly node: NodeId;
  readonly datagrams: number;
}

/** The process is killed at `atMs`, and a new process starts after `forMs`. */
export interface CrashFault extends FaultPeriod {
  readonly kind: "kill" | "power-loss" | "disk-loss";
  readonly node: NodeId;
}

/**
 * The process begins a graceful shutdown at `atMs`, and a new process starts after `forMs`. If the
 * old process is still shutting down by then, it is killed.
 */
interface RestartFault extends FaultPeriod {
  readonly kind: "restart";
  readonly node: NodeId;
}

/**
 * The disk is copied at `copiedAtMs`. At `atMs` the process is killed and the copy replaces the
 * disk, and a new process starts after `forMs`.
 */
interface RestoreFault extends FaultPeriod {
  readonly kind: "restore";
  readonly node: NodeId;
  readonly copiedAtMs: number;
}

export type BackupAction =
  | ("copy" | "put-back-folder" | "put-back-engine" | "lose-disk" | "cut-power" | "replace")
  | ("snapshot" | "restore-one" | "restore-two" | "restore-all" | "restore-all-but-one");

/** An operator performs the action at `atMs`, or after the last one (scenarios/backups.ts). */
interface BackupFault {
  readonly kind: "backup";
  readonly atMs: number;
  readonly action: BackupAction;
}

/** All machines lose power at the same time, and restart after `forMs`. */
interface BlackoutFault extends FaultPeriod {
  readonly kind: "blackout";
}

/** The process is killed during the n-th disk modification after `atMs`, where n is `changes`. */
interface CrashInWriteFault extends FaultPeriod {
  readonly kind: "kill-in-write";
  readonly node: NodeId;
  readonly changes: number;
  /** If that modification is a write, this percentage of its bytes reaches the disk. */
  readonly writtenPercent: number;
}

interface ClockFault {
  readonly kind: "clock-jump";
  readonly atMs: number;
  readonly node: NodeId;
  /** How far the clock jumps; negative for a jump backwards. */
  readonly byMs: number;
}

/** Bits on the disk flip, whether or not the process is running. */
interface CorruptionFault {
  readonly kind: "corruption";
  readonly atMs: number;
  readonly node: NodeId;
  readonly bits: number;
  /** Corrupts only the records of these keys. Default: anything on the disk. */
  readonly share?: KeySubset;
}

export type SimulatedFault =
  | FlakyFault
  | PartitionFault
  | RingFault
  | OneWayFault
  | ClogFault
  | NodeClogFault
  | SlowFault
  | SlowDiskFault
  | FullDiskFault
  | NoiseFault
  | CrashFault
  | RestartFault
  | RestoreFault
  | BackupFault
  | BlackoutFault
  | CrashInWriteFault
  | ClockFault
  | CorruptionFault;

export function getFaultEndMs(fault: SimulatedFault): number {
  return fault.atMs + ("forMs" in fault ? fault.forMs : 0);
}

/** Describes the fault in one line. */
export function describeFault(fault: SimulatedFault): string {
  const { kind, atMs, ...rest } = fault;
  const details = Object.entries(rest)
    .map(([name, value]) => `${name} ${Array.isArray(value) ? value.join("+") : value}`)
    .join(", ");
  return `${atMs} ms: ${kind}, ${details}`;
}

type FaultKind =
  | "loss"
  | "duplicate"
  | "reorder"
  | "partition"
  | "one-way"
  | "clog"
  | "slow-node"
  | "slow-disk"
  | "full-disk"
  | "noise"
  | "kill"
  | "restart"
  | "kill-in-write"
  | "power-loss"
  | "disk-loss"
  | "restore"
  | "corruption"
  | "clock-jump"
  /** Counted when the members of the ring change. */
  | "membership-change";

export class FaultCounts {
  readonly #counts = new Map<FaultKind, number>();

  add(kind: FaultKind): void {
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
  }

  /** Returns the counts sorted by kind; kinds that had no effect are omitted. */
  byKind(): Record<string, number> {
    return Object.fromEntries([...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1)));
  }
}
