// The checkers that apply to all runs: no process fails with an unexpected error, and every request
// succeeds once the cluster has had time to recover from the last fault.

import type { HistoryEvent, Verdict, Violation } from "../../checking/history.ts";
import type { World } from "../world/world.ts";

/** Checks the requests sent from `recoveredMs` on; the verdict's `operations` is their number. */
export function checkRequestLiveness(
  history: readonly HistoryEvent[],
  recoveredMs: number,
): Verdict {
  const violations: Violation[] = [];
  const pending = new Map<number, HistoryEvent>();
  let operations = 0;
  const describeFailure = ({ index, f, key, node, session, time }: HistoryEvent): Violation => {
    // ClusterClient chooses the node itself, so its history events have no `node`.
    const origin = node === undefined ? `sent by ${session}` : `sent to ${node}`;
    const message = `the ${f} of key ${key}, ${origin} at ${time / 1e6} ms, did not succeed`;
    return { message, key, events: [index + 1] };
  };
  for (const event of history) {
    if (event.time < recoveredMs * 1e6) continue;
    if (event.type === "invoke") {
      operations++;
      pending.set(event.process, event);
      continue;
    }
    const invocation = pending.get(event.process);
    pending.delete(event.process);
    if (invocation !== undefined && event.type !== "ok")
      violations.push(describeFailure(invocation));
  }
  for (const invocation of pending.values()) violations.push(describeFailure(invocation));
  const sessions = new Set(history.map(({ session }) => session));
  const activeSessions = new Set(
    history.filter((it) => it.time >= recoveredMs * 1e6).map((it) => it.session),
  );
  for (const session of sessions) {
    if (activeSessions.has(session)) continue;
    const message = `session ${session} is stuck: it sent no request after the faults ended`;
    violations.push({ message, key: "", events: [] });
  }
  return { checker: "liveness", operations, violations, undecided: [] };
}

/** Reports process errors. The verdict's `operations` is the number of process starts. */
export function checkProcessErrors({ errors, starts }: Pick<World, "errors" | "starts">): Verdict {
  const violations = errors.map(({ node, atMs, message }) => ({
    message: `${node} at ${atMs} ms: ${message}`,
    key: "",
    events: [],
  }));
  return { checker: "processes", operations: starts, violations, undecided: [] };
}
