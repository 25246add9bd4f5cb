// Every boolean setting takes `on` and `off`, and `true` and `false`.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { parseExperiment } from "../../../../bench/spec/experiment-file.ts";
import { getDeclaredSettings } from "../../../../engines/declarations.ts";
import { completeLsmSettings } from "../../../../engines/lsm/settings.ts";
import { ENGINE_CACHE_BYTES_DEFAULT, readSettings } from "../../../../engines/options.ts";
import { engineNames, loadEngine } from "../../../../engines/registry.ts";
import { newDir } from "../new-dir.ts";
import { fakeCli } from "../run-cli.ts";

async function planRuns(...args: string[]) {
  const { exit, out, err } = await fakeCli(...args, "--dry-run", "--json");
  expect(exit, err).toBe(0);
  return JSON.parse(out).runs;
}

test.each(engineNames())("the settings of %s", async (engine) => {
  const specs = getDeclaredSettings(await loadEngine(engine), ENGINE_CACHE_BYTES_DEFAULT);
  for (const name of Object.keys(specs).filter((each) => specs[each]!.kind === "boolean")) {
    expect(readSettings(engine, { [name]: "on" }, specs)[name]).toBe(true);
    expect(readSettings(engine, { [name]: "off" }, specs)[name]).toBe(false);
  }
});

test("a switch with a third value", () => {
  const specs = { map: { kind: "choice", values: ["auto", "on", "off"], meaning: "" } } as const;
  expect([true, false].map((map) => readSettings("e", { map }, specs).map)).toEqual(["on", "off"]);
});

test("a boolean on which other defaults depend", () => {
  const complete = (tiered: string | boolean) =>
    completeLsmSettings({ cacheBytes: ENGINE_CACHE_BYTES_DEFAULT, settings: { tiered } });
  expect(complete("on")).toEqual(complete(true));
});

test.each([
  "workload: {name: workloada, cold: %}",
  "workload: {name: workloada, sequence: %}",
  "{workload: workloada, load: {waitForCompactions: %, recordLatency: %}}",
])("the experiment %s", (template) => {
  const read = (value: string) =>
    parseExperiment(template.replaceAll("%", value)).parts[0]!.settings;
  expect(read("on")).toEqual(read("true"));
  expect(read("off")).toEqual(read("false"));
});

test("the name of a store shows which setting is off", async () => {
  const flags = ["--engines", "lsm,lsm compress=off", "--workload", "A", "--records", "20"];
  const { out } = await fakeCli("engines", ...flags, "--dir", newDir());
  expect(out).toContain("lsm compress=off");
  expect(out).not.toContain("lsm off");
});

test("a flag that lists on and off", async () => {
  const plan = (value: string) => planRuns("quorum", "--hedge", value);
  expect(await plan("true")).toEqual(await plan("on"));
});

test("a switch in a saved command", async () => {
  const file = path.join(newDir(), "saved.yaml");
  const plan = (value: string) => {
    const flags = `engines: lsm, workload: A, records: 20, wait-for-compactions: ${value}`;
    fs.writeFileSync(file, `engines: {${flags}}`);
    return planRuns("run", file);
  };
  expect(await plan("off")).toEqual(await plan("false"));
  expect(await plan("on")).not.toEqual(await plan("off"));
});
