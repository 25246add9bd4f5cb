import { expect, test } from "vitest";
import { lockPorts } from "../../../bench/faults/free-ports.ts";
import { systemTimer, type Timer } from "../../../bench/measure/time/timer.ts";

test("a caller that must wait for the port lock is notified once", async () => {
  const first = await lockPorts(systemTimer);
  const timer: Timer = { ...systemTimer, after: (_, callback) => systemTimer.after(0, callback) };
  let notifications = 0;
  const second = await lockPorts(timer, () => {
    notifications++;
    first.release();
  });
  second.release();
  expect(notifications).toBe(1);
});
