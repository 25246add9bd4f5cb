// Measures how long an engine takes to open after a clean close, and its memory usage afterwards.
//
//   npm run -s bench:open ENGINE RECORDS [CACHE_BYTES]
//
// One process fills an empty store (16-byte keys in scattered order, 100-byte values) and closes
// it. Then three processes in turn open the store and read one key.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openEngine } from "../engines/registry.ts";
import { systemClock } from "../engines/storage/machine.ts";

const MIB = 1024 * 1024;

function createKey(number: number): Uint8Array {
  const key = new Uint8Array(16).fill(48);
  new DataView(key.buffer).setUint32(4, number);
  return key;
}

async function fill(engineName: string, dir: string, records: number, cacheBytes: number) {
  const engine = await openEngine(engineName, { dir, cacheBytes });
  const value = new Uint8Array(100);
  for (let i = 0; i < value.length; i++) value[i] = i < 50 ? Math.imul(i, 0x9e3779b1) >>> 24 : 0;
  // The step is coprime with the record count, so every key is visited once.
  const step = 7_368_787;
  for (let i = 0; i < records; i++) {
    value[0] = i;
    value[1] = i >>> 8;
    await engine.put(createKey((i * step) % records), value);
  }
  await engine.close();
}

async function open(engineName: string, dir: string, records: number, cacheBytes: number) {
  const startNs = systemClock.now();
  const engine = await openEngine(engineName, { dir, cacheBytes });
  const openNs = systemClock.now() - startNs;
  const value = await engine.get(createKey(records >>> 1));
  if (value === undefined)
    throw new Error("a key that was written is missing after reopening the store");
  const rssMiB = Math.round(process.memoryUsage.rss() / MIB);
  console.log(`${engineName}: ${records} records opened in ${(openNs / 1e6).toFixed(0)} ms,`);
  console.log(`  resident memory ${rssMiB} MiB; ${JSON.stringify(engine.stats().recovery)}`);
  await engine.close();
}

const [engineName = "hashlog", records = "1000000", cacheBytes = String(64 * MIB), phase, dir] =
  process.argv.slice(2);
const numbers = [Number(records), Number(cacheBytes)] as const;
if (phase === "fill") await fill(engineName, dir!, ...numbers);
else if (phase === "open") await open(engineName, dir!, ...numbers);
else {
  const tempDir = mkdtempSync(join(tmpdir(), "ringbench-open-"));
  try {
    for (const childPhase of ["fill", "open", "open", "open"]) {
      const args = [
        import.meta.filename,
        engineName,
        records,
        cacheBytes,
        childPhase,
        join(tempDir, "data"),
      ];
      const { status } = spawnSync(process.execPath, args, { stdio: "inherit" });
      if (status !== 0) throw new Error(`the ${childPhase} phase exited with code ${status}`);
    }
  } finally {
    rmSync(tempDir, { recursive: true, force: true });
  }
}
