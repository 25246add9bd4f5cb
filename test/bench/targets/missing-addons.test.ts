// The core without its add-ons plans its own targets, and names what it lacks.

import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";

/** A process of its own empties the list before the core is loaded. */
const SCRIPT = `
(await import("../../../bench/addons.ts")).ADDONS.length = 0;
const { planYamlLines } = await import("../plan/plans.ts");
for (const text of process.argv.slice(1)) {
  const listTargets = ({ runs }) => runs.map(({ target }) => target).join();
  console.log(await planYamlLines(text).then(listTargets, ({ message }) => message));
}`;

const EXPECTED = {
  "{target: [engine, sim], engine: memory, workload: workloada}": "engine,sim",
  "{store: {start: redis}, workload: workloada}": "target store requires an add-on",
  "{target: engine, store: {start: redis}, workload: workloada}": "`store` requires an add-on",
  "{placement: random-tokens}": "target computed requires an add-on",
  "{rival: db_bench, workload: fillseq}": "`rival` requires an add-on",
};

test("without add-ons, the core plans its own targets and names the missing ones", () => {
  const args = ["--input-type=module", "--eval", SCRIPT, ...Object.keys(EXPECTED)];
  const output = execFileSync(process.execPath, args, {
    cwd: import.meta.dirname,
    encoding: "utf8",
  });
  const expected = Object.values(EXPECTED).map((text) => expect.stringContaining(text));
  expect(output.trimEnd().split("\n")).toEqual(expected);
});
