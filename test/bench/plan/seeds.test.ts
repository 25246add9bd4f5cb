// Tests that compared stores share the seed of their repeat, and that results of earlier
// releases keep their own seeds.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { createFakeExecutor } from "../../support/fake-executor.ts";
import { newDir } from "../cli/new-dir.ts";
import { cliWith } from "../cli/run-cli.ts";

const EXPERIMENT = "repeat: 2\nengine: [lsm, memory]\nworkload: {name: workloadc, records: 20}";

/** Returns the seeds of the first two repeats, each with one seed per engine. */
async function listSeeds(out: string, ...args: string[]): Promise<number[][]> {
  const { executeTrial, trials, clock } = createFakeExecutor();
  const { err } = await cliWith({ executeTrial, clock }, ...args, "--out", out);
  const runs = trials.map(({ runs }) => runs[0]!).filter(({ engine }) => engine !== "null");
  expect(runs.length, err).toBeGreaterThan(0);
  return [1, 2].map((number) => {
    const own = runs.filter(({ repeat, target }) => repeat === number && target === "engine");
    return own.toSorted((a, b) => a.engine.localeCompare(b.engine)).map(({ seed }) => seed);
  });
}

function writeExperiment(dir: string): string {
  fs.writeFileSync(path.join(dir, "experiment.yaml"), EXPERIMENT);
  return path.join(dir, "experiment.yaml");
}

const ENGINES = "--engines lsm,memory";
const SEEDS = { first: 984894648, second: 1511489494 };

/** The former seeds are those that release a70c758 planned for these commands. */
describe.each([
  ["run FILE", [353284259, 1182283840, 1639735592, 2067770149]],
  [`engines ${ENGINES} --workload workloadc --records 20 --repeat 2`, [1, 1, 1, 1]],
  [`choose ${ENGINES} --data 10KB --seconds 1`, [2, 2, 3, 3]],
  [`start ${ENGINES} --seconds 1 --quorum-operations 0`, [2, 2, 3, 3]],
])("%s", (command, former) => {
  test("has one seed per repeat, and repeats a result with the seeds that it had", async () => {
    const dir = newDir();
    const at = (name: string) => path.join(dir, name);
    const args = command.split(" ").map((arg) => (arg === "FILE" ? writeExperiment(dir) : arg));
    const current = [SEEDS.first, SEEDS.first, SEEDS.second, SEEDS.second];
    expect((await listSeeds(at("a"), ...args)).flat()).toEqual(current);
    expect((await listSeeds(at("b"), "run", at("a"))).flat()).toEqual(current);

    const { protocols: _, ...old } = JSON.parse(fs.readFileSync(at("a/result.json"), "utf8"));
    fs.writeFileSync(at("a/result.json"), JSON.stringify(old));
    expect((await listSeeds(at("c"), "run", at("a"))).flat()).toEqual(former);
    expect((await listSeeds(at("d"), "run", at("c"))).flat()).toEqual(former);
  });
});
