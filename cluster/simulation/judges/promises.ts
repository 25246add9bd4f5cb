// Checks the cluster's guarantees to its clients. An anomaly is a violation if the settings of the
// run guarantee that it cannot happen; otherwise it is only counted.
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
import { judgeHints } from "../cluster/hint-ledger.ts";
import type { ClusterPlan, SimulatedCluster } from "../cluster/plan.ts";
import { alwaysMeet } from "../cluster/quorums.ts";
import { judgeAnswers, judgeMany } from "./answers.ts";
import { judgeClaims } from "./claims.ts";
import { judgeNewest, type Promises } from "./last-writes.ts";
import { judgeLiveness, judgeProcesses } from "./liveness.ts";

/**
 * A replica that keeps this many request ids per key (`requestMemory`) detects every retry that
 * arrives within a few seconds. Plans with later retries need more (LONG_ABSENCE).
 */
const MEMORY_ENOUGH = 64;

export function judgeCluster(
  run: ClusterRun,
  { shape, faults }: ClusterPlan,
  promises: Promises,
): Verdict[] {
  const { history, auditMs, world, hints } = run;
  const areDoubled = faults.some(({ kind }) => kind === "flaky");
  return [
    ...(shape.keyspace.conflicts === "lww"
      ? judgeLastWrites(run, promises)
      : judgeSiblings(run, shape, promises.areReadsRegular)),
    judgeAnswers(run, shape, areDoubled),
    judgeMany(run.many, [...run.final.keys()]),
    judgeConvergence(run),
    ...(promises.areDeletesForgotten === true ? [] : [judgeHints(hints.values())]),
    judgeLiveness(history, auditMs),
    judgeProcesses(world),
  ];
}

function judgeLastWrites(run: ClusterRun, promises: Promises): Verdict[] {
  const { history, final } = run;
  const [lost, ...regular] = judgeNewest(run, promises);
  const { lostUpdates } = checkLostWrites(history, { conflicts: "last-write-wins", final });
  return [
    { ...lost!, lostUpdates } as Verdict,
    ...regular,
    checkSiblings(history, { final, mayStay: true }),
    judgeSessions(history, []),
  ];
}

function judgeSiblings(
  { history, final }: ClusterRun,
  shape: SimulatedCluster,
  promisesRegular: boolean,
): Verdict[] {
  const { ask, keyspace } = shape;
  const mayStay = !keepsAntichains(shape);
  const claimed: Guarantee[] = promisesRegular ? ["read-your-writes", "monotonic-writes"] : [];
  const readsMeet = alwaysMeet(ask.read, ask.read, keyspace.replicas);
  if (promisesRegular && ask.mode.repair === "blocking" && readsMeet)
    claimed.push("monotonic-reads");
  return [
    checkLostWrites(history, { conflicts: "siblings", final, mayStay }),
    checkSiblings(history, { final, mayStay }),
    regularOrCounted(history, promisesRegular),
    judgeSessions(history, claimed),
  ];
}

/** Checks for stale reads. If the settings do not guarantee regular reads, only counts them. */
function regularOrCounted(history: readonly HistoryEvent[], isClaimed: boolean): Verdict {
  const verdict = checkRegular(history, { values: "siblings" });
  if (isClaimed) return verdict;
  const counts = { checked: verdict.operations, violated: verdict.violations.length };
  const guarantees = { "regular-reads": counts };
  return { ...verdict, operations: 0, violations: [], guarantees } as Verdict;
}

/** Whether the keyspace guarantees that an overwritten value never reappears as a sibling. */
export function keepsAntichains({ keyspace }: SimulatedCluster): boolean {
  return keyspace.conflicts === "dvv" && keyspace.requestMemory >= MEMORY_ENOUGH;
}

function judgeSessions(history: readonly HistoryEvent[], claimed: readonly Guarantee[]): Verdict {
  const { guarantees, violations, ...verdict } = checkSessions(history, { claimed });
  const isCounted = ([name]: [string, unknown]): boolean => !claimed.includes(name as Guarantee);
  const counted = Object.fromEntries(Object.entries(guarantees).filter(isCounted));
  const blamed = violations.filter((violation) => !isOverlapped(history, violation));
  return { ...verdict, violations: blamed, guarantees: counted } as Verdict;
}

function isOverlapped(history: readonly HistoryEvent[], { message, events }: Violation): boolean {
  if (!message.startsWith("monotonic-writes")) return false;
  const shown = events.map((line) => history[line - 1]!);
  const read = shown.find(({ type, f }) => type === "invoke" && f === "get")!;
  const acknowledged = shown.find(({ type, f }) => type === "ok" && f !== "get")!;
  return read.index < acknowledged.index;
}

/** Checks that all replicas of a key are equal after the audit. `operations` counts keys. */
export function judgeConvergence({ final, unread }: Pick<ClusterRun, "final" | "unread">): Verdict {
  const violations: Violation[] = unread.map((key) => {
    return { message: `key ${key} could not be read from all its replicas`, key, events: [] };
  });
  for (const [key, states] of final) {
    if (unread.includes(key) || states.every(({ hash }) => hash === states[0]!.hash)) continue;
    const held = states.map(({ replica, siblings }) => `${replica} ${siblings.join(", ")}`);
    violations.push({ message: `replicas differ: ${held.join("; ")}`, key, events: [] });
  }
  return { checker: "convergence", operations: final.size, violations, undecided: [] };
}

/** Checks that each ring change completes or is aborted. `operations` counts changes. */
export function judgeChanges({ world }: ClusterRun, { ringChanges = [] }: ClusterPlan): Verdict {
  const { "membership-change": ended = 0 } = world.counts.byKind();
  const asked = ringChanges.length;
  const message = `only ${ended} of ${asked} ring changes finished`;
  return judgeClaims("changes", asked, [{ holds: ended === asked, message }]);
}
