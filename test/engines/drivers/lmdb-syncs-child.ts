// In each of three stores at `os`, an attached session syncs, and then the first one puts 10 times.

import path from "node:path";
import { openEngine } from "../../../engines/registry.ts";
import { attachSession } from "./attach-session.ts";

for (const store of ["flush", "write", "scratch"]) {
  const engine = await openEngine("lmdb-native", {
    dir: path.join(process.argv[2]!, store),
    durability: "os",
    scratch: store === "scratch",
    settings: { writeMap: "off" },
  });
  const session = attachSession(engine);
  if (store !== "write") session.sync();
  if (store !== "flush") session.put("key", "value", true);
  for (let i = 0; i < 10; i++) await engine.put(Buffer.from("key"), Buffer.from(`${i}`));
}
// Closing would sync once more.
process.exit();
