// A driver's worker that ignores an interrupt is killed, but only for the time in which it ran.

import { afterEach, expect, test, vi } from "vitest";
import type { RunObserver } from "../../../bench/run/run-observer.ts";
import type { TrialTask } from "../../../bench/run/worker/trial-messages.ts";
import { TrialWorker } from "../../../bench/run/worker/trial-worker.ts";

const kill = vi.hoisted(() => vi.fn());

vi.mock("../../../bench/system/worker/suspended-process.ts", () => ({
  SuspendedProcess: class {
    kill = kill;
    interrupt(): void {}
    request(): Promise<never> {
      return new Promise(() => {});
    }
  },
}));

afterEach(() => vi.useRealTimers());

test("the time for which it waits for its slice does not count", () => {
  vi.useFakeTimers();
  const runs = [{ target: "engine", engine: "fjall", workload: { name: "fillrandom" } }];
  const task = { start: { runs } } as unknown as TrialTask;
  const worker = new TrialWorker(task, {} as RunObserver, undefined);
  worker.interrupt();
  vi.advanceTimersByTime(60_000);
  expect(kill).not.toHaveBeenCalled();
  void worker.next({ isAlone: false, core: undefined }, () => {});
  vi.advanceTimersByTime(6000);
  expect(kill).toHaveBeenCalledOnce();
});
