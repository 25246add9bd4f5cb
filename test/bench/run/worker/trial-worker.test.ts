// A driver's worker that ignores an interrupt is killed, but only for the time in which it ran.

import { afterEach, expect, test, vi } from "vitest";
import type { RunObserver } from "../../../../bench/run/run-observer.ts";
import type { TrialTask } from "../../../../bench/run/worker/trial-messages.ts";
import { TrialWorker } from "../../../../bench/run/worker/trial-worker.ts";
import { SuspendedProcess } from "../../../../bench/system/worker/suspended-process.ts";

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test("the time for which it waits for its slice does not count", async () => {
  const runs = [{ target: "engine", engine: "fjall", workload: { name: "fillrandom" } }];
  const task = { start: { runs } } as unknown as TrialTask;
  const worker = new TrialWorker(task, {} as RunObserver, undefined);
  const kill = vi.spyOn(worker, "kill");
  vi.spyOn(SuspendedProcess.prototype, "request").mockReturnValue(new Promise(() => {}));
  vi.useFakeTimers();
  worker.interrupt();
  vi.advanceTimersByTime(60_000);
  expect(kill).not.toHaveBeenCalled();
  void worker.next({ isAlone: false, core: undefined }, () => {});
  vi.advanceTimersByTime(6000);
  expect(kill).toHaveBeenCalledOnce();
  await kill.mock.results[0]!.value;
});
