import fs from "node:fs";
import path from "node:path";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { chooseReportFolder } from "../../../../bench/system/folders.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { newDir } from "../new-dir.ts";
import { cli } from "../run-cli.ts";

const TEXT = JSON.stringify(makeResult([makeRow({ engine: "lsm" })]));

async function report(content: Uint8Array) {
  const file = path.join(newDir(), "mine.json.gz");
  fs.writeFileSync(file, content);
  const out = newDir();
  return { ...(await cli("report", file, "--out", out)), dir: out };
}

test("`report` opens a compressed result, and stores it uncompressed", async () => {
  const { exit, err, dir } = await report(gzipSync(TEXT));
  expect(exit, err).toBe(0);
  expect(fs.readFileSync(path.join(dir, "result.json"), "utf8")).toBe(TEXT);
});

test("a truncated file is refused", async () => {
  const { exit, err } = await report(gzipSync(TEXT).subarray(0, 100));
  expect([exit, err]).toEqual([64, expect.stringMatching(/mine\.json\.gz cannot be decompressed/)]);
});

test("by default, its report does not go into the folder of the file", () => {
  expect(chooseReportFolder("docs/data/mine.json.gz")).toBe("results/mine");
  expect(chooseReportFolder("docs/data/result.json")).toBe("docs/data");
});
