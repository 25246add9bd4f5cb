// Checks the published results in docs/results/data/, and that the pages show exactly these.

import fs from "node:fs";
import path from "node:path";
import { gunzipSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import { sum } from "../../engines/sum.ts";
import { mergeP99 } from "../../reports/analysis/metrics/metrics.ts";
import { readData } from "../../scripts/publish-results/data-files.ts";
import { RESULT_PAGES } from "../../scripts/publish-results/page-commands.ts";
import { fillRegions, listPageExperiments } from "../../scripts/publish-results/regions.ts";
import { computeKey } from "../../scripts/publish-results/result-folders.ts";
import { getEngineName } from "../../scripts/publish-results/result-ranking.ts";
import {
  EXPERIMENTS,
  getDataPath,
  getExperimentPath,
  RESULTS_DIR,
} from "../../scripts/publish-results/result-tables.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { cli } from "../bench/cli/run-cli.ts";
import { readText } from "../tidy/checkout.ts";

const pages = RESULT_PAGES.filter((page) => listPageExperiments(readText(page)).length > 0);
const shown = pages.flatMap((page) => listPageExperiments(readText(page)));

test.each(pages)("%s has the tables of its results, and their one machine", (page) => {
  const text = readText(page);
  expect(text).toBe(fillRegions(text, readData));
  // These two commits have the same sources. YCSB A was measured at the later one.
  const commit = page.endsWith("/own-engines.md") ? "b24e4c1e and ff37bbed" : "[\\da-f]{8}";
  expect(text).toMatch(new RegExp(`^Measured on \\S+.* at commit ${commit}, on a `, "m"));
});

test("the pages show every experiment once", () => {
  const listNames = (all: typeof EXPERIMENTS) => all.map(({ name }) => name).sort();
  expect(listNames(shown)).toEqual(listNames(EXPERIMENTS));
});

test("the pages show all stored results, which take at most 8 MB", () => {
  const files = fs.globSync("data/*", { cwd: RESULTS_DIR });
  expect(files).toContain("data/grid-a.json.gz");
  expect(files.sort()).toEqual(shown.map(getDataPath).sort());
  const bytes = sum(files, (file) => fs.statSync(path.join(RESULTS_DIR, file)).size);
  expect(bytes).toBeLessThanOrEqual(8_000_000);
});

describe.each(shown)("the result of $name", (experiment) => {
  const file = path.join(RESULTS_DIR, getDataPath(experiment));
  const { result, publication } = readData(experiment)!;

  test("is from its experiment file, and has no paths of a machine", () => {
    const text = readText(path.join(RESULTS_DIR, getExperimentPath(experiment)));
    expect(publication.experimentKey).toBe(computeKey(text));
    const json = gunzipSync(fs.readFileSync(file)).toString();
    expect(json.match(/["\s=]\/(?:home|root|tmp|usr|work|Users)\/[^"]*/g)).toBeNull();
  });

  // The phases of ageing have a number of operations instead of a time.
  if (experiment.table !== "ageing") {
    test("has four runs of everything, which last 15 s if they write", () => {
      const { rows } = result;
      const groups = Map.groupBy(rows, ({ engine, benchmark }) => `${engine} ${benchmark}`);
      for (const [name, runs] of groups) expect(runs.length, name).toBeGreaterThanOrEqual(4);
      const writing = rows.filter((row) => mergeP99([row], "writes") !== undefined);
      expect(writing.map(({ elapsedNs }) => elapsedNs).filter((ns) => ns < 15e9)).toEqual([]);
    });
  }

  // The clusters of a grid alternate in rounds within one run.
  if (experiment.table !== "levels") {
    test("has every engine finish a run before any finishes its next", () => {
      const byTime = result.rows.toSorted((a, b) => a.measuredAt!.localeCompare(b.measuredAt!));
      const runs = byTime.map(({ run }) => run);
      expect(runs).toEqual(runs.toSorted((a, b) => a - b));
    });
  }

  test("opens with `report`", async () => {
    const dir = newDir();
    const { exit, err } = await cli("report", file, "--out", dir);
    expect(exit, err).toBe(0);
    const page = fs.readFileSync(path.join(dir, "report.html"), "utf8");
    const body = page.slice(page.indexOf("<main>"), page.indexOf("</main>"));
    const names = new Set(result.rows.map((row) => row.store?.label ?? getEngineName(row)));
    expect([...names].filter((name) => !body.includes(name))).toEqual([]);
  });
});
