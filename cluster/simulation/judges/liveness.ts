// The checkers that apply to all runs: no process fails with an unexpected error, and every request
// succeeds once the cluster has had time to recover from the last fault.

import type { HistoryEvent, Verdict, Violation } from "../../checking/history.ts";
import type { World } from "../world/world.ts";

/** Checks the requests sent from `recoveredMs` on; the verdict's `operations` is their number. */
export function judgeLiveness(history: readonly HistoryEvent[], calmMs: number): Verdict {
  const violations: Violation[] = [];
  const asked = new Map<number, HistoryEvent>();
  let operations = 0;
  const unanswered = ({ index, f, key, node, session, time }: HistoryEvent): Violation => {
    // ClusterClient chooses the node itself, so its history events have no `node`.
    const who = node === undefined ? `sent by ${session}` : `sent to ${node}`;
    const message = `the ${f} of key ${key}, ${who} at ${time / 1e6} ms, did not succeed`;
    return { message, key, events: [index + 1] };
  };
  for (const event of history) {
    if (event.time < calmMs * 1e6) continue;
    if (event.type === "invoke") {
      operations++;
      asked.set(event.process, event);
      continue;
    }
    const invocation = asked.get(event.process);
    asked.delete(event.process);
    if (invocation !== undefined && event.type !== "ok") violations.push(unanswered(invocation));
  }
  for (const invocation of asked.values()) violations.push(unanswered(invocation));
  const sessions = new Set(history.map(({ session }) => session));
  const late = new Set(history.filter((it) => it.time >= calmMs * 1e6).map((it) => it.session));
  for (const session of sessions) {
    if (late.has(session)) continue;
    const message = `session ${session} is stuck: it sent no request after the faults ended`;
    violations.push({ message, key: "", events: [] });
  }
  return { checker: "liveness", operations, violations, undecided: [] };
}

/** Reports process errors. The verdict's `operations` is the number of process starts. */
export function judgeProcesses({ errors, starts }: Pick<World, "errors" | "starts">): Verdict {
  const violations = errors.map(({ node, atMs, message }) => ({
    message: `${node} at ${atMs} ms: ${message}`,
    key: "",
    events: [],
  }));
  return { checker: "processes", operations: starts, violations, undecided: [] };
}
