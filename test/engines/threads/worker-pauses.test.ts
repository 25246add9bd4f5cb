// Goal: the lsm worker thread pauses between the steps of a job only while background work is
// throttled (`Pace.spread`).

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { expect, it } from "vitest";
import { type JobReport, type JobRequest, Pace } from "../../../engines/lsm/compaction/job.ts";
import { LogImage } from "../../../engines/lsm/memtable.ts";
import { LOG_HEADER_BYTES } from "../../../engines/storage/log/log-file.ts";
import { yieldToEventLoop } from "../../../engines/storage/machine.ts";
import { encodeWithoutChecksum, RecordKind } from "../../../engines/storage/record.ts";
import { bytes, inTempDir } from "../support/stores.ts";

const VALUE = new Uint8Array(1000);

/**
 * Flushes 16 MB, which gives 60 opportunities to pause, and returns whether the thread was ever
 * found waiting.
 */
async function detectPause(dir: string, paceOfJob: Pace): Promise<boolean> {
  const image = LogImage.allocate(2 ** 24);
  let endOffset = LOG_HEADER_BYTES;
  for (let i = 1; i < 16_000; i++) {
    endOffset += encodeWithoutChecksum(
      image.buffer,
      endOffset,
      RecordKind.put,
      0,
      i,
      bytes(`${i}`),
      VALUE,
    );
  }
  const pace = new Int32Array(new SharedArrayBuffer(4)).fill(paceOfJob);
  const entry = new URL("../../../engines/lsm/compaction/worker-thread.ts", import.meta.url);
  const worker = new Worker(entry, { workerData: { pace, yieldsCores: false } });
  await once(worker, "message");
  const tableOptions = { blockBytes: 4096, compress: true, filterBitsPerKey: 10 };
  const table = { dir, tableId: 1, tableOptions, snapshots: [] };
  const job = { kind: "flush", ...table, memory: image.buffer.memory, endOffset } as const;
  let last: JobReport["kind"] = "progress";
  worker.on("message", ({ kind }: JobReport) => {
    last = kind;
  });
  worker.postMessage({ number: 1, job } satisfies JobRequest);
  let hasPaused = false;
  while (last === "progress" || last === "syncing") {
    if (Atomics.notify(pace, 0) > 0) hasPaused = true;
    await yieldToEventLoop();
  }
  await worker.terminate();
  expect(last).toBe("done");
  return hasPaused;
}

it.each([
  ["pauses while work is throttled", Pace.spread, true],
  ["does not pause at full speed", Pace.full, false],
])("the worker thread %s", async (_name, pace, shouldPause) => {
  await inTempDir(async (dir) => expect(await detectPause(dir, pace)).toBe(shouldPause));
});
