// The checkers that apply to all runs: no process fails with an unexpected error, and every request
// succeeds once the cluster has had time to recover from the last fault.

import type { HistoryEvent, Verdict, Violation } from "../../checking/history.ts";
import type { World } from "../world/world.ts";
import { createVerdict } from "./claims.ts";
import { listRequests } from "./metrics.ts";

/** Checks the requests sent from `recoveredMs` on; the verdict's `operations` is their number. */
export function checkRequestLiveness(
  history: readonly HistoryEvent[],
  recoveredMs: number,
): Verdict {
  const describeFailure = ({ index, f, key, session, time }: HistoryEvent): Violation => {
    const request = `the ${f} of key ${key}, sent by ${session} at ${time / 1e6} ms`;
    return { message: `${request}, did not succeed`, key, events: [index + 1] };
  };
  const requests = listRequests(history, ({ time }) => time >= recoveredMs * 1e6);
  const failed = requests.filter(({ completion }) => completion?.type !== "ok");
  const violations = failed.map(({ invoke }) => describeFailure(invoke));
  const sessions = new Set(history.map(({ session }) => session));
  const activeSessions = new Set(
    history.filter((it) => it.time >= recoveredMs * 1e6).map((it) => it.session),
  );
  for (const session of sessions) {
    if (activeSessions.has(session)) continue;
    const message = `session ${session} is stuck: it sent no request after the faults ended`;
    violations.push({ message, key: "", events: [] });
  }
  return { checker: "liveness", operations: requests.length, violations, undecided: [] };
}

/** Reports process errors. The verdict's `operations` is the number of process starts. */
export function checkProcessErrors({ errors, starts }: Pick<World, "errors" | "starts">): Verdict {
  const messages = errors.map(({ node, atMs, message }) => `${node} at ${atMs} ms: ${message}`);
  return createVerdict("processes", starts, messages);
}
