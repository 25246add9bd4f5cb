// An engine that stores nothing, and pauses in every hundredth put. RINGBENCH_PAUSE names the kind
// of pause. With any other value, every put takes 50 µs.

import fs from "node:fs";
import path from "node:path";
import { setTimeout } from "node:timers/promises";
import v8 from "node:v8";
import vm from "node:vm";
import type { Engine, EngineModule } from "../../engines/engine.ts";
import { nullModule } from "../../engines/null/null.ts";

const PAUSE_EVERY = 100;
const PAUSE_MS = 5;
const PUT_MS = 0.05;

function spin(ms: number): void {
  for (const endMs = performance.now() + ms; performance.now() < endMs;);
}

export const engine: EngineModule = {
  ...nullModule,
  name: "paused",
  supports: { ...nullModule.supports, synchronous: false },
  async open(options) {
    const store = await nullModule.open(options);
    fs.mkdirSync(options.dir, { recursive: true });
    const file = await fs.promises.open(path.join(options.dir, "data"), "w");
    const write = () => fs.writeSync(file.fd, Buffer.alloc(1 << 16));
    v8.setFlagsFromString("--expose-gc");
    let count = 0;
    const pauses: Record<string, () => unknown> = {
      gc: vm.runInNewContext("gc"),
      sync: () => write() && fs.fdatasyncSync(file.fd),
      "awaited sync": () => write() && file.datasync(),
      async stall() {
        const id = count;
        options.onEvent?.({ kind: "stall", phase: "begin", id });
        await setTimeout(PAUSE_MS);
        options.onEvent?.({ kind: "stall", phase: "end", id });
      },
      computation: () => spin(PAUSE_MS),
      "computation beside a sync"() {
        write();
        void file.datasync();
        spin(PAUSE_MS);
      },
    };
    const pause = pauses[process.env.RINGBENCH_PAUSE ?? ""];
    const put = () => (pause ? (++count % PAUSE_EVERY === 0 ? pause() : undefined) : spin(PUT_MS));
    return Object.assign(store, { put: put as Engine["put"], close: () => file.close() });
  },
};
