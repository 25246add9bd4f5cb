import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { newDir } from "../new-dir.ts";
import { inProcessCli } from "../run-cli.ts";

test("the label of a trace has the mean size of its values", async () => {
  const dir = newDir();
  const trace = path.join(dir, "trace.csv");
  fs.writeFileSync(trace, "op,key,size\nget,a,10\nget,b,20\nget,c,90\nget,a,10\n");
  const { out } = await inProcessCli(
    "engines",
    "--engines",
    "memory",
    "--trace",
    trace,
    "--dir",
    dir,
  );
  expect(out).toMatch(/values of up to 90.B, 40.B on average/);
});
