// Checks the cluster's guarantees to its clients. An anomaly is a violation if the settings of the
// run guarantee that it cannot happen; otherwise it is only counted. The audit is the final phase
// of a run, which reads every key from all replicas.
//
// Quorums provide a weaker form of monotonic writes. A read that began before the earlier write was
// acknowledged may read one replica before that write arrives, and another replica after the later
// write has arrived. Such a read is not a violation.

import type { HistoryEvent, Verdict, Violation } from "../../checking/history.ts";
import { checkLostWrites } from "../../checking/lost-writes.ts";
import { checkRegular } from "../../checking/regular.ts";
import { checkSessions, type Guarantee } from "../../checking/sessions.ts";
import { checkSiblings } from "../../checking/siblings.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import { checkHintLedgers } from "../cluster/hint-ledger.ts";
import type { ClusterPlan, SimulatedCluster } from "../cluster/plan.ts";
import { guaranteesRegularReads } from "../cluster/plan.ts";
import { doQuorumsOverlap } from "../cluster/quorums.ts";
import { checkScenarioClaims } from "./claims.ts";
import { checkLastWriteWins, type RunGuarantees } from "./last-write-wins.ts";
import { checkProcessErrors, checkRequestLiveness } from "./liveness.ts";
import { checkMultiKeyReads, checkResponseMetadata } from "./responses.ts";

export function checkClusterGuarantees(
  run: ClusterRun,
  { shape, faults }: ClusterPlan,
  expected: RunGuarantees,
): Verdict[] {
  const { history, auditMs, world, hints } = run;
  // A flaky network may duplicate messages.
  const hasDuplicates = faults.some(({ kind }) => kind === "flaky");
  return [
    ...(shape.keyspace.conflicts === "lww"
      ? checkLwwKeyspace(run, expected)
      : checkSiblingKeyspace(run, shape, expected.areReadsRegular)),
    checkResponseMetadata(run, shape, hasDuplicates),
    checkMultiKeyReads(run.multiKeyReads, [...run.final.keys()]),
    checkReplicaConvergence(run),
    ...(expected.areTombstonesPurged === true ? [] : [checkHintLedgers(hints.values())]),
    checkRequestLiveness(history, auditMs),
    checkProcessErrors(world),
  ];
}

function checkLwwKeyspace(run: ClusterRun, expected: RunGuarantees): Verdict[] {
  const { history, final } = run;
  const [lost, ...regular] = checkLastWriteWins(run, expected);
  const { lostUpdates } = checkLostWrites(history, { conflicts: "last-write-wins", final });
  return [
    { ...lost!, lostUpdates } as Verdict,
    ...regular,
    // `mayStay` allows overwritten values to remain stored.
    checkSiblings(history, { final, mayStay: true }),
    checkSessionGuarantees(history, []),
  ];
}

function checkSiblingKeyspace(
  { history, final }: ClusterRun,
  shape: SimulatedCluster,
  areReadsRegular: boolean,
): Verdict[] {
  const { requestSettings, keyspace } = shape;
  // Whether overwritten values may remain as siblings.
  const mayStay = !preventsResurrection(shape);
  const claimed: Guarantee[] = areReadsRegular ? ["read-your-writes", "monotonic-writes"] : [];
  const readsOverlap = doQuorumsOverlap(
    requestSettings.read,
    requestSettings.read,
    keyspace.replicas,
  );
  if (areReadsRegular && requestSettings.mode.repair === "blocking" && readsOverlap)
    claimed.push("monotonic-reads");
  return [
    checkLostWrites(history, { conflicts: "siblings", final, mayStay }),
    checkSiblings(history, { final, mayStay }),
    checkOrCountStaleReads(history, areReadsRegular),
    checkSessionGuarantees(history, claimed),
  ];
}

/** Checks that the replicas of a dvv keyspace hold every acknowledged write, and no stale one. */
export function checkStoredSiblings({ history, final }: ClusterRun): Verdict[] {
  return [
    checkLostWrites(history, { conflicts: "siblings", final }),
    checkSiblings(history, { final }),
  ];
}

/** Checks the values, the replicas and the liveness of a dvv keyspace, without its sessions. */
export function checkDvvRun(run: ClusterRun, shape: SimulatedCluster): Verdict[] {
  const { history, auditMs, world } = run;
  return [
    ...checkStoredSiblings(run),
    ...(guaranteesRegularReads(shape) ? [checkRegular(history, { values: "siblings" })] : []),
    checkReplicaConvergence(run),
    checkRequestLiveness(history, auditMs),
    checkProcessErrors(world),
  ];
}

/** Checks for stale reads. If the settings do not guarantee regular reads, only counts them. */
function checkOrCountStaleReads(history: readonly HistoryEvent[], isClaimed: boolean): Verdict {
  const verdict = checkRegular(history, { values: "siblings" });
  if (isClaimed) return verdict;
  const counts = { checked: verdict.operations, violated: verdict.violations.length };
  const guarantees = { "regular-reads": counts };
  return { ...verdict, operations: 0, violations: [], guarantees } as Verdict;
}

/** Whether the keyspace guarantees that an overwritten value never reappears as a sibling. */
export function preventsResurrection({ keyspace }: SimulatedCluster): boolean {
  return keyspace.conflicts === "dvv";
}

function checkSessionGuarantees(
  history: readonly HistoryEvent[],
  claimed: readonly Guarantee[],
): Verdict {
  const { guarantees, violations, ...verdict } = checkSessions(history, { claimed });
  const isCounted = ([name]: [string, unknown]): boolean => !claimed.includes(name as Guarantee);
  const counted = Object.fromEntries(Object.entries(guarantees).filter(isCounted));
  const realViolations = violations.filter((violation) => !isConcurrentRead(history, violation));
  return { ...verdict, violations: realViolations, guarantees: counted } as Verdict;
}

function isConcurrentRead(
  history: readonly HistoryEvent[],
  { message, events }: Violation,
): boolean {
  if (!message.startsWith("monotonic-writes")) return false;
  const involved = events.map((line) => history[line - 1]!);
  const read = involved.find(({ type, f }) => type === "invoke" && f === "get")!;
  const acknowledged = involved.find(({ type, f }) => type === "ok" && f !== "get")!;
  return read.index < acknowledged.index;
}

/** Checks that all replicas of a key are equal after the audit. `operations` counts keys. */
export function checkReplicaConvergence({
  final,
  unread,
}: Pick<ClusterRun, "final" | "unread">): Verdict {
  const violations: Violation[] = unread.map((key) => {
    return { message: `key ${key} could not be read from all its replicas`, key, events: [] };
  });
  for (const [key, states] of final) {
    if (unread.includes(key) || states.every(({ hash }) => hash === states[0]!.hash)) continue;
    const descriptions = states.map(({ replica, siblings }) => `${replica} ${siblings.join(", ")}`);
    violations.push({ message: `replicas differ: ${descriptions.join("; ")}`, key, events: [] });
  }
  return { checker: "convergence", operations: final.size, violations, undecided: [] };
}

/** Checks that each ring change completes or is aborted. `operations` counts changes. */
export function checkRingChanges(
  { world }: ClusterRun,
  { ringChanges = [] }: ClusterPlan,
): Verdict {
  const { "membership-change": ended = 0 } = world.counts.byKind();
  const requested = ringChanges.length;
  const message = `only ${ended} of ${requested} ring changes finished`;
  return checkScenarioClaims("changes", requested, [{ holds: ended === requested, message }]);
}
