// Checks that verdicts of version 2 of the statistical method are still accepted, and shown as they
// were stored. Release a70c758 wrote the results in method-2.tar.gz:
//
//   ringbench choose --engines memory,lsm,hashlog --data 1MB --reads 100% --seconds 5 --out choose
//   ringbench run claims.yaml --out claims
//   ringbench run claims/result.json --out repeat

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { updateClaims } from "../../bench/addons/claims/reevaluate.ts";
import type { Result } from "../../reports/model/result.ts";
import { html } from "../../reports/page/html/markup.ts";
import { TestSite } from "../bench/addons/publish/results.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { cli } from "../bench/cli/run-cli.ts";

const ARCHIVE = path.join(import.meta.dirname, "method-2.tar.gz");

test("a recommendation, claims and a repeat of method 2 are published and reported", async () => {
  const dir = newDir();
  execFileSync("tar", ["-xzf", ARCHIVE, "-C", dir]);
  const site = new TestSite(dir);
  for (const name of ["choose", "claims", "repeat"]) {
    const file = path.join(dir, name, "result.json");
    const result: Result = JSON.parse(fs.readFileSync(file, "utf8"));
    expect(updateClaims(result).claims).toBe(result.claims);
    const published = await site.run(file);
    expect(published.exit, published.err).toBe(0);
    const reported = await cli("report", path.join(dir, name));
    expect(published.err + reported.err).not.toMatch(/method/);
    const page = fs.readFileSync(path.join(dir, name, "report.html"), "utf8");
    const stored = result.choices?.mix?.answer.text ?? result.claims![0]!.claim;
    expect(page).toContain(html`${stored}`.text);
    expect(page).not.toMatch(/earlier(?:, less strict)? method/);
  }
  const checked = await site.run("--check");
  expect(checked.out.match(/: sound/g), checked.out).toHaveLength(3);
});
