import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cli, cliWith } from "../../cli/run-cli.ts";

test("an engine that never compacts is found by its files, and a sound one is not", async () => {
  const engines = ["--engines", "hashlog,never=hashlog autoMerge=false"];
  const sizes = ["--records", "200", "--operations", "25000", "--value", "4kB", "--cache", "1MiB"];
  const rest = ["--benchmarks", "overwrite", "--repeat", "1", "--dir", newDir(), "--json"];
  const { out, err } = await cli("engines", ...engines, ...sizes, ...rest);
  expect(out, err).not.toBe("");
  const { rows } = JSON.parse(out) as Result;
  const found = rows.filter(({ unreclaimed }) => unreclaimed);
  expect(found.map(({ engine }) => engine)).toEqual(["never"]);
  const [{ unreclaimed, valueBytes }] = found as [Row];
  expect(unreclaimed!.liveBytes).toBe(200 * (16 + valueBytes));
  expect(unreclaimed!.allocatedBytes).toBeGreaterThan(25_000 * valueBytes);
}, 120_000);

test("a separate test finds it if the run leaves too little garbage", async () => {
  const engines = ["--engines", "sound=hashlog spacePercentMax=200,never=hashlog autoMerge=false"];
  const sizes = ["--records", "300", "--value", "64kB", "--cache", "1MiB", "--repeat", "1"];
  const rest = ["--benchmarks", "fillseq,readrandom", "--dir", newDir(), "--json"];
  const { out } = await cli("engines", ...engines, ...sizes, ...rest);
  const found = (JSON.parse(out) as Result).rows.filter(({ unreclaimed }) => unreclaimed);
  expect(found).toMatchObject([
    { engine: "never", benchmark: "fillseq", unreclaimed: { inProbe: true } },
  ]);
}, 120_000);

/** `hashlog` is the faster of two engines, and may have left seven times its data. */
async function measure(isUncompacted: boolean, ...args: string[]) {
  const executor = createFakeExecutor({
    opsPerSec: ({ engine, repeat }) => (engine === "hashlog" ? 2000 : 1000) + repeat,
    amendRow: (row, { engine }) => ({
      ...row,
      settled: { ms: 0, opsPerSec: row.opsPerSec },
      ...(isUncompacted &&
        engine === "hashlog" && { unreclaimed: { allocatedBytes: 7e8, liveBytes: 1e8 } }),
    }),
  });
  const dir = path.join(newDir(), "out");
  const { out } = await cliWith(executor, ...args, "--engines", "hashlog,lsm", "--out", dir);
  return { text: out.replaceAll(/\s+/g, " "), page: fs.readFileSync(`${dir}/report.html`, "utf8") };
}

function listClaims(text: string): string[] {
  return text.match(/.{0,40}(compactions included|includes the time for compactions)/g) ?? [];
}

test.each([
  [["engines", "--benchmarks", "overwrite", "--records", "100", "--repeat", "3"]],
  [["choose", "--reads", "0%", "--data", "1MB"]],
])("the answer of %j does not include compactions that never ran", async (args) => {
  expect(listClaims((await measure(false, ...args)).page)).not.toEqual([]);
  const { text, page } = await measure(true, ...args);
  expect(text).toMatch(/ hashlog ((?!lsm).)*uncompacted: 7\.0× its data/);
  expect(text).toContain("The rate of hashlog omits compactions: it left 7.0 times its data");
  const [overview] = /<table class="leaderboard">.*?<\/table>/s.exec(page)!;
  expect(overview).toContain("uncompacted: 7.0× its data");
  expect(listClaims(text + page)).toEqual([]);
});
