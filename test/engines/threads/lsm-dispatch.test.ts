// Goal: a compaction goes to the worker thread that becomes free first, and a job that waits for a
// thread always settles. The threads are mocks, so that the test decides when each one reports.

import { EventEmitter } from "node:events";
import { syncBuiltinESMExports } from "node:module";
import threads from "node:worker_threads";
import { beforeEach, expect, it } from "vitest";
import { WorkerBackground } from "../../../engines/lsm/compaction/background.ts";
import type { Job, JobRequest } from "../../../engines/lsm/compaction/job.ts";
import { yieldToEventLoop } from "../../../engines/storage/machine.ts";

const workers: MockWorker[] = [];

class MockWorker extends EventEmitter {
  readonly jobs: string[] = [];

  constructor() {
    super();
    workers.push(this);
    queueMicrotask(() => this.emit("message", { kind: "loaded" }));
  }

  postMessage({ job }: JobRequest): void {
    this.jobs.push(job.dir);
  }

  ref(): void {}

  unref(): void {}

  async terminate(): Promise<void> {
    this.emit("exit");
  }
}

function setWorkerClass(Worker: unknown): void {
  Object.assign(threads, { Worker });
  syncBuiltinESMExports();
}

beforeEach(() => {
  const { Worker } = threads;
  workers.length = 0;
  setWorkerClass(MockWorker);
  return () => setWorkerClass(Worker);
});

/** Starts a compaction on each thread, and a third that has to wait. */
async function startCompactions() {
  const background = new WorkerBackground();
  background.isBehind = true;
  const run = (kind: Job["kind"], dir: string) => {
    return background.run({ kind, dir } as Job, () => {}).catch((error) => error.code);
  };
  const outcomes = ["a", "b", "c"].map((name) => run("compaction", name));
  await yieldToEventLoop();
  return { background, run, outcomes };
}

async function listJobs(): Promise<string[]> {
  await yieldToEventLoop();
  return workers.map(({ jobs }) => jobs.join(" "));
}

it.each([
  [0, ["a c", "b"]],
  [1, ["a", "b c"]],
])("gives a waiting compaction to thread %i once it only waits for syncs", async (at, jobs) => {
  const { background } = await startCompactions();
  expect(await listJobs()).toEqual(["a", "b"]);
  workers[at]!.emit("message", { kind: "syncing", number: 1 });
  expect(await listJobs()).toEqual(jobs);
  await background.close();
});

it("gives a flush to the first thread at once", async () => {
  const { background, run } = await startCompactions();
  void run("flush", "flush");
  expect(await listJobs()).toEqual(["a flush", "b"]);
  await background.close();
});

it("gives a waiting compaction to the replacement of a thread that has exited", async () => {
  const { background, outcomes } = await startCompactions();
  workers[1]!.emit("exit");
  expect(await outcomes[1]).toBe("ENGINE_IO");
  expect(await listJobs()).toEqual(["a", "b", "c"]);
  await background.close();
});

it("rejects a waiting compaction on close", async () => {
  const { background, outcomes } = await startCompactions();
  await background.close();
  expect(await outcomes[2]).toBe("ENGINE_CLOSED");
});
