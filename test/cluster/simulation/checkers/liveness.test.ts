import { describe, expect, test } from "vitest";
import type { EventType, HistoryEvent } from "../../../../cluster/checking/history.ts";
import { checkRequestLiveness } from "../../../../cluster/simulation/checkers/liveness.ts";

/** Returns a Jepsen-style history event of a get. The type "info" means an unknown outcome. */
function createEvent(index: number, atMs: number, process: number, type: EventType): HistoryEvent {
  const session = `s${process}`;
  return { index, time: atMs * 1e6, process, session, type, f: "get", key: "k", node: "n1" };
}

describe("the liveness checker", () => {
  test("allows failed requests before the faults end, but not afterwards", () => {
    const history = [
      createEvent(0, 10, 1, "invoke"),
      createEvent(1, 50, 1, "info"),
      // After `info`, a session continues as a new process.
      { ...createEvent(2, 110, 1, "invoke"), process: 2 },
      { ...createEvent(3, 120, 1, "ok"), process: 2 },
    ];
    expect(checkRequestLiveness(history, 100)).toMatchObject({ operations: 1, violations: [] });
    expect(checkRequestLiveness(history, 5).violations).toHaveLength(1);
  });

  test("reports a timeout, a missing response, and a stuck session", () => {
    const timedOut = [createEvent(0, 110, 1, "invoke"), createEvent(1, 150, 1, "info")];
    expect(checkRequestLiveness(timedOut, 100).violations[0]!.message).toContain("did not succeed");
    expect(checkRequestLiveness([createEvent(0, 110, 1, "invoke")], 100).violations).toHaveLength(
      1,
    );
    const stuck = [createEvent(0, 10, 1, "invoke"), createEvent(1, 20, 1, "ok")];
    expect(checkRequestLiveness(stuck, 100).violations[0]!.message).toContain("is stuck");
  });
});
