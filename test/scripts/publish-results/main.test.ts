// Runs `results:publish` as a process, in a folder with one page and tiny experiments.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readExperiment } from "../../../bench/spec/experiment-input.ts";
import { parseEngineSetting } from "../../../engines/quantity.ts";
import { loadEngine } from "../../../engines/registry.ts";
import {
  EXPERIMENTS,
  getExperimentPath,
  RESULTS_DIR,
} from "../../../scripts/publish-results/result-tables.ts";
import { fakeCli } from "../../bench/cli/run-cli.ts";

const SCRIPT = path.resolve("scripts/publish-results/main.ts");
const TINY = "engine: lsm\nworkload: {name: overwrite, records: 100, operations: 100}\n";
const PAGE = `${RESULTS_DIR}/engines.md`;
const FILES = EXPERIMENTS.map((each) => `${RESULTS_DIR}/${getExperimentPath(each)}`);
const SHARE_FILES = FILES.filter((_, i) => typeof EXPERIMENTS[i]!.table !== "string");

/** Settings that are no profiles of the drivers. docs/results/engines.md explains their names. */
const EXTRA: Record<string, { name: string; settings: Record<string, string> }[]> = {
  "rocksdb-native": [
    { name: "recycled-logs", settings: { options: "recycle_log_file_num=4" } },
    {
      name: "tombstones",
      settings: {
        options: "memtable_op_scan_flush_trigger=1000;min_tombstones_for_range_conversion=100",
      },
    },
  ],
};
/** RocksDB's own default, which its driver changes. */
const BASE: Record<string, Record<string, boolean>> = { "rocksdb-native": { statistics: false } };

function createCheckout() {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-results-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  const write = (name: string, text: string) => {
    const file = path.join(dir, FILES[EXPERIMENTS.findIndex((each) => each.name === name)]!);
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, text);
  };
  for (const { name } of EXPERIMENTS) write(name, TINY);
  const regions = ["commits", "queue"].map((name) => `<!-- results: ${name} -->\n<!-- end -->\n`);
  fs.writeFileSync(path.join(dir, PAGE), regions.join(""));
  const env = { ...process.env, RINGBENCH_DRIVERS: path.join(dir, "drivers") };
  const run = (...args: string[]) => {
    return spawnSync(process.execPath, [SCRIPT, ...args], { cwd: dir, env, encoding: "utf8" });
  };
  const readPage = () => fs.readFileSync(path.join(dir, PAGE), "utf8");
  return { dir, write, run, readPage };
}

test("an experiment is measured once, and again after its file has changed", () => {
  const { dir, write, run, readPage } = createCheckout();
  const countPublished = () => fs.readdirSync(path.join(dir, "results/site/data")).length;
  expect(run("commits.yaml", "--by", "Ada")).toMatchObject({ status: 0 });
  const page = readPage();
  expect(page).toContain("commits.yaml): 100 records");
  expect(page).toContain("queue.yaml) has not been measured.");

  fs.rmSync(path.join(dir, "results/measured"), { recursive: true });
  const again = run("commits.yaml");
  expect([again.status, readPage(), countPublished()]).toEqual([0, page, 1]);
  expect(again.stdout).toContain("already measured");

  write("commits", TINY.replace("records: 100", "records: 200"));
  expect(run("commits.yaml").status).toBe(0);
  expect(readPage()).toContain("commits.yaml): 200 records");
  expect(countPublished()).toBe(2);
}, 180_000);

test("a missing driver of the last experiment is refused before the first one runs", () => {
  const { dir, write, run } = createCheckout();
  write(EXPERIMENTS.at(-1)!.name, TINY.replace("lsm", "pebble"));
  const { status, stderr } = run();
  expect(status).toBe(64);
  expect(stderr).toContain("ringbench drivers build pebble");
  expect(run("--list", "grid/").stdout).toContain(`ringbench run ${FILES[0]}`);
  expect(fs.existsSync(path.join(dir, "results"))).toBe(false);
}, 60_000);

test.skipIf(!process.env.RINGBENCH_DRIVERS).each(FILES)(
  "%s plans in a dry run (needs RINGBENCH_DRIVERS)",
  async (file) => {
    const { exit, out, err } = await fakeCli("run", file, "--dry-run");
    expect(exit, err).toBe(0);
    // The last phase of ageing is a compaction, which three engines do not offer.
    const skipped = file.endsWith("/ageing.yaml") ? ["badger", "lmdb-native", "bbolt"] : [];
    expect((out + err).match(/(?:skipping|left out)[^:\n]*/gi) ?? []).toEqual(
      skipped.map((engine) => `skipping ${engine} compact`),
    );
  },
  60_000,
);

test.skipIf(!process.env.RINGBENCH_DRIVERS).each(SHARE_FILES)(
  "the engines of %s have the profiles that their labels name (needs RINGBENCH_DRIVERS)",
  async (file) => {
    const { parts } = await readExperiment(file, {});
    for (const { settings } of parts) {
      for (const { name: engine, as, own } of settings.engine) {
        const module = await loadEngine(engine);
        const merge = module.mergeSettings ?? ((base, changes) => ({ ...base, ...changes }));
        const extra = EXTRA[engine] ?? [];
        const offered = [...(module.profiles?.(settings.cache[0]!) ?? []), ...extra];
        const expected = (as?.split(".").slice(1) ?? [])
          .map((profile) => offered.find((each) => each.name === profile)!.settings)
          .reduce((base, changes) => merge(base, changes), BASE[engine] ?? {});
        const given = Object.entries(own).map(([setting, values]) => [
          setting,
          parseEngineSetting(setting, String(values[0])),
        ]);
        expect(Object.fromEntries(given), as ?? engine).toEqual(expected);
      }
    }
  },
);
