// A typical user program. `write-store.ts ENGINE DIR [killed]` fills a store and, with `killed`,
// kills itself before closing it. This program wrote the stores in the release archives, and it
// must keep working with every later release.

import { loadEngine, openEngine, WriteBatch } from "../../engines/public.ts";
import { getExpectedRecords } from "./records.ts";

const [name = "", dir = "", end] = process.argv.slice(2);
const encoder = new TextEncoder();

const engine = await openEngine(name, { dir, durability: "os", cacheBytes: 8 * 1024 * 1024 });
// Every second key gets its final value now. The other keys get an old value first, so that the
// store contains obsolete versions.
const records = [...getExpectedRecords()];
for (const [i, [key, value]] of records.entries()) {
  const first = i % 2 === 0 && value !== undefined ? value : "an old value";
  await engine.put(encoder.encode(key), encoder.encode(first));
}
// Create tables or merged files, if the engine has them. The later writes stay in the log.
if ((await loadEngine(name)).supports.compact) await engine.compact();
await engine.flush();
const batch = new WriteBatch();
for (const [i, [key, value]] of records.entries()) {
  if (value === undefined) batch.delete(encoder.encode(key));
  else if (i % 2 === 1) batch.put(encoder.encode(key), encoder.encode(value));
}
await engine.batch(batch);
if (end === "killed") process.kill(process.pid, "SIGKILL");
await engine.close();
