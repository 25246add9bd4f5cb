// A driver's worker that ignores an interrupt is killed.

import { afterEach, expect, test, vi } from "vitest";
import type { RunObserver } from "../../../../bench/run/run-observer.ts";
import type { TrialTask } from "../../../../bench/run/worker/trial-messages.ts";
import { TrialWorker } from "../../../../bench/run/worker/trial-worker.ts";
import { WorkerProcess } from "../../../../bench/system/worker/worker-process.ts";

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test("the worker has some seconds to end by itself", async () => {
  const runs = [{ target: "engine", engine: "fjall", workload: { name: "fillrandom" } }];
  const task = { start: { runs } } as unknown as TrialTask;
  const worker = new TrialWorker(task, {} as RunObserver, undefined);
  const kill = vi.spyOn(worker, "kill");
  vi.spyOn(WorkerProcess.prototype, "request").mockReturnValue(new Promise(() => {}));
  vi.useFakeTimers();
  void worker.next({}, () => {});
  worker.interrupt();
  vi.advanceTimersByTime(4000);
  expect(kill).not.toHaveBeenCalled();
  vi.advanceTimersByTime(2000);
  expect(kill).toHaveBeenCalledOnce();
  await kill.mock.results[0]!.value;
});
