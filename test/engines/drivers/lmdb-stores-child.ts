// Opens many stores at once, writes a record to each, and prints what it saw.

import path from "node:path";
import { openEngine } from "../../../engines/registry.ts";

const engines = [];
for (let i = 0; i < 24; i++) {
  const dir = path.join(process.argv[2]!, String(i));
  engines.push(await openEngine("lmdb-native", { dir, durability: "os", scratch: i % 2 === 0 }));
}
// V8 reserves several gigabytes of addresses for it, and throws if they are taken.
new (Reflect.get(globalThis, "WebAssembly").Memory)({ initial: 1 });
let keys = 0;
const flags = new Set();
for (const engine of engines) {
  await engine.put(Buffer.from("key"), Buffer.alloc(100_000));
  const stats = engine.stats();
  keys += stats.keys!;
  flags.add(stats.recovery!.flags);
  await engine.close();
}
console.log(JSON.stringify({ keys, flags: [...flags] }));
