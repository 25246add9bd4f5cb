// Tests the warnings for a bare 1, which may mean 1 % or 100 %.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { groupIntoCells } from "../../../../bench/addons/claims/cells.ts";
import { parseClaim } from "../../../../bench/addons/claims/claim.ts";
import { makeRow } from "../../../reports/fixture.ts";
import { newDir } from "../new-dir.ts";
import { fakeCli } from "../run-cli.ts";

const CHOOSE = "choose --engines memory --data 1MB --dry-run";

test.each([
  [`${CHOOSE} --reads 1`, "--reads 1 means 1 %"],
  [`${CHOOSE} --inserts 1.0`, "--inserts 1.0 means 1 %"],
  [`${CHOOSE} --reads 50,1`, "--reads 1 means 1 %"],
  [`${CHOOSE} --reads 1%`, undefined],
  [`${CHOOSE} --reads 99 --updates 1`, undefined],
  [`${CHOOSE} --need staleReads<1`, "the limit 1 means 100 %"],
  ["quorum --dry-run --staleness 1", "--staleness 1 means 100 %"],
  ["quorum --dry-run --staleness 1%", undefined],
])("%s warns: %s", async (command, warning) => {
  const { exit, err } = await fakeCli(...command.split(" "));
  expect([exit, /(--\S+|the limit) \S+ means \d+ %/.exec(err)?.[0]]).toEqual([0, warning]);
});

test("--min-magnitude 5 warns that it means 500 %", async () => {
  const file = path.join(newDir(), "series.json");
  fs.writeFileSync(file, "[1, 1, 1, 1, 1, 1]");
  const { err } = await fakeCli("gate", "history", "--series", file, "--min-magnitude", "5");
  expect(err).toContain("--min-magnitude 5 means 500 %");
});

test("a claim warns of a limit on a percentage that lacks its percent sign", () => {
  const cells = groupIntoCells([makeRow({ intervals: 1 })]);
  const warnings = ["1", "1 %", "0.01"].map((bound) => {
    return parseClaim(`staleReads < ${bound}`, cells).warning;
  });
  expect(warnings).toEqual([expect.stringContaining("1 means 100 %"), undefined, undefined]);
});
