// Checks the members' views of each other by comparing them with the true state once per second:
//
//   detection      A member that is down or has left is not seen as up for longer than the bound.
//   accuracy       A live member is not seen as dead for longer than a refutation takes. After a
//                  long time without network faults, no live member is declared dead. A member that
//                  was always reachable is never declared dead, whatever an isolated one reports.
//   convergence    Every member lists all other members, with their current metadata.
//   incarnations   No incarnation number decreases, either at an observer or across restarts of a
//                  member that keeps its disk.
//   stalls         On a healthy network, a process does not accuse live members after a stall.
//   strangers      A foreign node (from another cluster, or with a skewed clock) and the members
//                  never list each other, and both sides report the reason.
//
// All bounds count from the time when the network is healthy and both members are up.

import type { Verdict } from "../../checking/history.ts";
import type { MembershipEvent } from "../../membership/events.ts";
import type { MemberView } from "../../membership/member.ts";
import { resolveMembershipSettings } from "../../membership/settings.ts";
import type { NodeId } from "../../runtime.ts";
import type { MemberProcess } from "../membership/member-process.ts";
import {
  type Bounds,
  computeMemberPlanBounds,
  disturbsNetwork,
  type ForeignNode,
  type MemberPlan,
} from "../membership/plan.ts";
import { getFaultEndMs } from "../world/faults.ts";
import type { World } from "../world/world.ts";
import { createVerdict } from "./claims.ts";

const CHECKERS = ["detection", "accuracy", "convergence", "incarnations"] as const;

type CheckerName = (typeof CHECKERS)[number];

/** The maximum number of violations listed per checker. */
const VIOLATIONS_MAX = 20;
/** Checks run once a second, so a violation may be detected late. */
const SLACK_MS = 2000;

interface Pair {
  readonly observer: NodeId;
  readonly node: NodeId;
  /** The time since which the network is healthy and both members are up. */
  readonly sinceMs: number;
  readonly view: MemberView | undefined;
}

function isUp(view: MemberView): boolean {
  return view.state === "alive" || view.state === "suspect";
}

export class MemberViewChecker {
  readonly #plan: MemberPlan;
  readonly #truth: GroundTruth;
  readonly #bounds: Bounds;
  readonly #leaveBoundMs: number;
  readonly #violations = new Map<CheckerName, string[]>(CHECKERS.map((name) => [name, []]));
  readonly #checked = new Map<CheckerName, number>(CHECKERS.map((name) => [name, 0]));
  /** For each observer and node, since when the view has been wrong (dead) or outdated. */
  readonly #wrongSinceMs = new PairMap<number>();
  readonly #staleSinceMs = new PairMap<number>();
  readonly #incarnations = new Map<string, number>();
  /** The last incarnation of a node that an observer has seen since it started at `upMs`. */
  readonly #seenIncarnations = new PairMap<{ upMs: number; incarnation: number }>();
  /**
   * Each member's view of itself at the current check; undefined while it is not in the cluster.
   */
  #selfViews: ReadonlyMap<NodeId, MemberView | undefined> = new Map();

  constructor(plan: MemberPlan, truth: GroundTruth) {
    this.#plan = plan;
    this.#truth = truth;
    this.#bounds = computeMemberPlanBounds(plan);
    const { pushPullIntervalMs } = resolveMembershipSettings(plan.shape.profile);
    this.#leaveBoundMs = this.#bounds.convergeMs + pushPullIntervalMs;
  }

  getVerdicts(): Verdict[] {
    return CHECKERS.map((name) =>
      createVerdict(name, this.#checked.get(name)!, this.#violations.get(name)!),
    );
  }

  poll(): void {
    const { members } = this.#plan.shape;
    const healthySinceMs = this.#truth.healthySinceMs();
    const viewsByMember = new Map(members.map((member) => [member, this.#truth.views(member)]));
    this.#selfViews = new Map(
      members.map((member) => [member, viewsByMember.get(member)!.get(member)]),
    );
    for (const [observer, views] of viewsByMember) {
      if (views.size === 0 || this.#truth.leftAtMs(observer) <= this.#truth.nowMs) continue;
      this.#checkOwnIncarnation(observer, views.get(observer));
      const observedMs = Math.max(healthySinceMs, this.#truth.upSinceMs(observer));
      for (const node of members) {
        if (node === observer) continue;
        this.#checkPair({ observer, node, view: views.get(node), sinceMs: observedMs });
      }
    }
  }

  /** Called when a process of the node has just started. */
  onStarted(node: NodeId): void {
    this.#checkOwnIncarnation(node, this.#truth.views(node).get(node));
  }

  #checkPair(pair: Pair): void {
    const { node, view } = pair;
    const truth = this.#truth;
    if (view !== undefined) this.#checkIncarnation(pair, view);
    const goneMs = Math.min(truth.downSinceMs(node), truth.leftAtMs(node));
    if (goneMs < Number.POSITIVE_INFINITY) {
      this.#wrongSinceMs.delete(pair);
      this.#checkGone(pair, goneMs);
      return;
    }
    if (view !== undefined) this.#checkBystander(pair, view);
    const up = { ...pair, sinceMs: Math.max(pair.sinceMs, truth.upSinceMs(node)) };
    if (view === undefined) {
      const seedsMs = truth.allUpSinceMs(this.#plan.shape.seeds);
      const sinceMs = Math.max(up.sinceMs, seedsMs);
      this.#checkBound(
        "convergence",
        { ...up, sinceMs },
        this.#bounds.convergeMs,
        "is missing from the member list",
      );
    } else if (isUp(view)) {
      this.#wrongSinceMs.delete(pair);
      this.#checkFreshness(up, view);
    } else this.#checkFalseDeath(up);
  }

  #checkGone(pair: Pair, goneMs: number): void {
    const { view, node } = pair;
    const sinceMs = Math.max(pair.sinceMs, goneMs);
    if (view !== undefined && isUp(view)) {
      this.#checkBound(
        "detection",
        { ...pair, sinceMs },
        this.#bounds.detectMs,
        "is down but still seen as up",
      );
    } else {
      this.#count("detection");
    }
    const hasLeft = this.#truth.leftAtMs(node) < Number.POSITIVE_INFINITY;
    if (hasLeft && view?.state === "dead") {
      const problem = "has left but is still seen as dead";
      this.#checkBound("convergence", { ...pair, sinceMs }, this.#leaveBoundMs, problem);
    }
  }

  #checkFalseDeath(up: Pair): void {
    const { nowMs } = this.#truth;
    const { refuteMs, convergeMs, suspicionMaxMs } = this.#bounds;
    const knownMs = this.#wrongSinceMs.get(up);
    if (knownMs === undefined) {
      this.#wrongSinceMs.set(up, nowMs);
      this.#checkBound("accuracy", up, convergeMs + suspicionMaxMs, "is up but was declared dead");
    }
    const sinceMs = Math.max(up.sinceMs, knownMs ?? nowMs);
    this.#checkBound("accuracy", { ...up, sinceMs }, refuteMs, "is up but still seen as dead");
  }

  /**
   * Metadata changes occasionally, so the bound counts from the first check that found it stale.
   */
  #checkFreshness(up: Pair, view: MemberView): void {
    this.#count("accuracy");
    const selfView = this.#selfViews.get(up.node);
    if (selfView === undefined) return;
    // `boot` identifies the member's process, and changes with every restart.
    const isSame =
      view.incarnation === selfView.incarnation &&
      view.boot === selfView.boot &&
      view.state === "alive" &&
      Buffer.compare(view.meta, selfView.meta) === 0;
    if (isSame) {
      this.#staleSinceMs.delete(up);
      this.#count("convergence");
      return;
    }
    const sinceMs = this.#staleSinceMs.get(up) ?? this.#truth.nowMs;
    this.#staleSinceMs.set(up, sinceMs);
    const pair = { ...up, sinceMs: Math.max(up.sinceMs, sinceMs) };
    this.#checkBound("convergence", pair, this.#bounds.convergeMs, "has outdated state");
  }

  /** Checks that isolating one member does not make the other members see each other as dead. */
  #checkBystander({ observer, node }: Pair, view: MemberView): void {
    const { isolation } = this.#plan.shape;
    const { nowMs } = this.#truth;
    const { convergeMs } = this.#bounds;
    const endMs = isolation.atMs + isolation.forMs + convergeMs;
    if (nowMs < isolation.atMs || nowMs > endMs) return;
    if (isolation.group.includes(observer) || isolation.group.includes(node)) return;
    const upMs = Math.max(this.#truth.upSinceMs(observer), this.#truth.upSinceMs(node));
    if (upMs > isolation.atMs - convergeMs) return;
    this.#count("accuracy");
    if (isUp(view)) return;
    const message = `${observer} sees ${node} as dead, although it was always reachable`;
    this.#addViolation("accuracy", message);
  }

  #checkIncarnation(pair: Pair, { incarnation, boot }: MemberView): void {
    const { observer, node } = pair;
    const upMs = this.#truth.upSinceMs(observer);
    const seen = this.#seenIncarnations.get(pair);
    const last = seen?.upMs === upMs ? seen.incarnation : 0;
    if (seen === undefined) this.#seenIncarnations.set(pair, { upMs, incarnation });
    else {
      seen.upMs = upMs;
      seen.incarnation = incarnation;
    }
    this.#count("incarnations");
    if (incarnation >= last) return;
    const message =
      `at ${observer}, the incarnation of ${node} decreased ` + `from ${last} to ${incarnation}`;
    this.#addViolation("incarnations", `${message} (boot ${boot})`);
  }

  #checkOwnIncarnation(node: NodeId, selfView: MemberView | undefined): void {
    if (selfView === undefined) return;
    const upMs = this.#truth.upSinceMs(node);
    const losses = this.#plan.faults.filter((fault) => {
      return fault.kind === "disk-loss" && fault.node === node && fault.atMs <= upMs;
    });
    const key = `${node} on disk ${losses.length}`;
    const last = this.#incarnations.get(key) ?? 0;
    const isNewRun = this.#incarnations.get(`${key} run`) !== upMs;
    this.#incarnations.set(key, selfView.incarnation);
    this.#incarnations.set(`${key} run`, upMs);
    this.#count("incarnations");
    if (selfView.incarnation > last || (selfView.incarnation === last && !isNewRun)) return;
    this.#addViolation(
      "incarnations",
      `the incarnation of ${node} did not increase: it went from ${last} to ` +
        `${selfView.incarnation}`,
    );
  }

  /** Adds a violation if the state has lasted longer than the bound. */
  #checkBound(
    name: CheckerName,
    { observer, node, sinceMs }: Pair,
    boundMs: number,
    problem: string,
  ): void {
    this.#count(name);
    const forMs = this.#truth.nowMs - sinceMs;
    if (!(forMs > boundMs + SLACK_MS)) return;
    const since = `${Math.round(forMs)} ms after the faults ended`;
    this.#addViolation(
      name,
      `at ${observer}, ${node} ${problem} ${since}; the member list must be correct within ` +
        `${Math.round(boundMs)} ms`,
    );
  }

  #addViolation(name: CheckerName, message: string): void {
    const violations = this.#violations.get(name)!;
    if (violations.length >= VIOLATIONS_MAX) return;
    violations.push(`${Math.round(this.#truth.nowMs)} ms: ${message}`);
  }

  #count(name: CheckerName): void {
    this.#checked.set(name, this.#checked.get(name)! + 1);
  }
}

/** Values by observer and node. Nested maps avoid building a string key per pair and check. */
class PairMap<Value> {
  readonly #byObserver = new Map<NodeId, Map<NodeId, Value>>();

  get({ observer, node }: Pair): Value | undefined {
    return this.#byObserver.get(observer)?.get(node);
  }

  set({ observer, node }: Pair, value: Value): void {
    const byNode = this.#byObserver.get(observer) ?? new Map<NodeId, Value>();
    this.#byObserver.set(observer, byNode.set(node, value));
  }

  delete({ observer, node }: Pair): void {
    this.#byObserver.get(observer)?.delete(node);
  }
}

export class StallChecker {
  readonly #truth: GroundTruth;
  readonly #intervalMs: number;
  readonly #violations: string[] = [];
  #pauses = 0;

  constructor(plan: MemberPlan, truth: GroundTruth) {
    this.#truth = truth;
    this.#intervalMs = resolveMembershipSettings(plan.shape.profile).probeIntervalMs;
  }

  onPaused(): void {
    this.#pauses++;
  }

  onEvent(observer: NodeId, event: MembershipEvent): void {
    if (event.kind !== "suspect" && event.kind !== "dead") return;
    if (event.by !== observer) return;
    const { pausedAtMs, resumedAtMs } = this.#truth.process(observer) ?? {};
    if (pausedAtMs === undefined || resumedAtMs === undefined) return;
    const nowMs = event.atMs;
    if (!(resumedAtMs <= nowMs && nowMs < resumedAtMs + this.#intervalMs)) return;
    const accused = this.#truth.process(event.node);
    const responsiveSinceMs = Math.max(
      this.#truth.upSinceMs(event.node),
      accused?.resumedAtMs ?? Infinity,
    );
    const wasResponsive = responsiveSinceMs < resumedAtMs - 2 * this.#intervalMs;
    if (!wasResponsive || this.#truth.networkHealthySinceMs() > pausedAtMs) return;
    const message =
      `${Math.round(nowMs)} ms: ${observer} declared ${event.node} ${event.kind} ` +
      `${Math.round(nowMs - resumedAtMs)} ms after its own stall ended`;
    this.#violations.push(message);
  }

  getVerdict(): Verdict {
    return createVerdict("stalls", this.#pauses, this.#violations);
  }
}

export class ForeignNodeChecker {
  readonly #plan: MemberPlan;
  readonly #truth: GroundTruth;
  readonly #foreignNode: ForeignNode | undefined;
  readonly #violations = new Set<string>();
  #foreignNodeReported = false;
  #memberReported = false;

  constructor(plan: MemberPlan, truth: GroundTruth) {
    this.#plan = plan;
    this.#truth = truth;
    this.#foreignNode = plan.shape.foreignNode;
  }

  onEvent(observer: NodeId, event: MembershipEvent): void {
    if (event.kind !== "refused" || this.#foreignNode === undefined) return;
    const { node, reason } = this.#foreignNode;
    if (event.reason !== reason) return;
    if (observer === node) this.#foreignNodeReported = true;
    else if (event.node === node) this.#memberReported = true;
  }

  poll(): void {
    if (this.#foreignNode === undefined) return;
    const { node } = this.#foreignNode;
    const foreignViews = this.#truth.process(node)?.membership.members() ?? [];
    if (foreignViews.length > 1)
      this.#violations.add(`the foreign node ${node} was admitted to the cluster`);
    for (const member of this.#plan.shape.members) {
      const views = this.#truth.process(member)?.membership.members() ?? [];
      if (views.some((it) => it.node === node))
        this.#violations.add(`${member} lists the foreign node ${node}`);
    }
  }

  getVerdict(): Verdict {
    if (this.#foreignNode !== undefined) {
      if (!this.#foreignNodeReported)
        this.#violations.add(
          `the foreign node ${this.#foreignNode.node} did not report why it was rejected`,
        );
      if (!this.#memberReported)
        this.#violations.add("no member reported rejecting the foreign node");
    }
    const operations = this.#foreignNode === undefined ? 0 : 1;
    return createVerdict("strangers", operations, [...this.#violations]);
  }
}

/** The true state: which nodes are up, and since when the network has been healthy. */
export class GroundTruth {
  readonly #plan: MemberPlan;
  readonly #world: World;
  readonly #processes = new Map<NodeId, MemberProcess>();
  /** For each node, when its latest process started, and when it was found to be down. */
  readonly #upSinceMs = new Map<NodeId, number>();
  readonly #downSinceMs = new Map<NodeId, number>();

  constructor(plan: MemberPlan, world: World) {
    this.#plan = plan;
    this.#world = world;
  }

  get nowMs(): number {
    return this.#world.nowMs;
  }

  onBooted(node: NodeId, process: MemberProcess): void {
    this.#processes.set(node, process);
    this.#upSinceMs.set(node, this.nowMs);
    this.#downSinceMs.delete(node);
  }

  /** Records the nodes that have gone down. Call this periodically. */
  poll(): void {
    for (const [node, machine] of this.#world.machines) {
      const isKnown = this.#downSinceMs.has(node);
      if (!machine.isRunning && !isKnown) this.#downSinceMs.set(node, this.nowMs);
    }
  }

  /** The process of a node; undefined while the node is down. */
  process(node: NodeId): MemberProcess | undefined {
    return this.#downSinceMs.has(node) ? undefined : this.#processes.get(node);
  }

  upSinceMs(node: NodeId): number {
    return this.#upSinceMs.get(node) ?? Number.POSITIVE_INFINITY;
  }

  downSinceMs(node: NodeId): number {
    return this.#downSinceMs.get(node) ?? Number.POSITIVE_INFINITY;
  }

  leftAtMs(node: NodeId): number {
    return this.#processes.get(node)?.leftAtMs ?? Number.POSITIVE_INFINITY;
  }

  /** Returns the node's view of each member; empty while it is down or not in the cluster. */
  views(node: NodeId): ReadonlyMap<NodeId, MemberView> {
    const views = this.process(node)?.membership.members() ?? [];
    return new Map(views.map((view) => [view.node, view]));
  }

  /** Returns the time since which the network has been fault-free; infinite during a fault. */
  networkHealthySinceMs(): number {
    let sinceMs = 0;
    for (const fault of this.#plan.faults) {
      if (fault.atMs > this.nowMs || !disturbsNetwork(fault, this.#plan.chaosMs)) continue;
      const endMs = getFaultEndMs(fault);
      sinceMs = Math.max(sinceMs, endMs > this.nowMs ? Number.POSITIVE_INFINITY : endMs);
    }
    return sinceMs;
  }

  /** Returns the time since which there has been no network fault and no stalled process. */
  healthySinceMs(): number {
    let sinceMs = this.networkHealthySinceMs();
    for (const process of this.#processes.values()) {
      sinceMs = Math.max(sinceMs, process.resumedAtMs);
    }
    return sinceMs;
  }

  /** Returns the time since which all these nodes have been up. */
  allUpSinceMs(nodes: readonly NodeId[]): number {
    return Math.max(
      ...nodes.map((node) => {
        return this.process(node) === undefined ? Number.POSITIVE_INFINITY : this.upSinceMs(node);
      }),
    );
  }
}
