import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cliWith } from "../../cli/run-cli.ts";

/** Its timer blocks the thread that the load generator shares, which is late on any machine. */
const ENGINE = `
import { memoryModule } from ${JSON.stringify(path.resolve("engines/memory/memory.ts"))};
const cell = new Int32Array(new SharedArrayBuffer(4));
export const engine = { ...memoryModule, name: "blocking", version: () => "1",
  async open(options) {
    const store = await memoryModule.open(options);
    const put = store.put.bind(store);
    let count = 0;
    store.put = (...args) => {
      if (++count % 100 === 50) setTimeout(() => Atomics.wait(cell, 0, 0, 50), 0);
      return put(...args);
    };
    return store;
  } };
`;

test("ycsb checks a late generator with a control run, as the other commands do", async () => {
  const dir = newDir();
  const file = path.join(dir, "blocking.mjs");
  fs.writeFileSync(file, ENGINE);
  const { executeTrial, trials } = createFakeExecutor();
  const store = ["--engine", file, "--dir", path.join(dir, "data"), "--durability", "memory"];
  const load = ["--preset", "workloadc", "-p", "recordcount=1000", "-target", "1000"];
  await cliWith({ executeTrial }, "ycsb", "load", ...store, ...load);
  expect(trials.map(({ runs }) => runs[0]!.engine)).toEqual(["null"]);
});
