// Checks that results sites (static websites of published results) written by earlier releases
// still build. Each archive in sites/ holds the Git-tracked files of one site. They include claims
// (assertions about metrics), an engine recommendation and a repeated run, whose verdicts would
// differ under the current rules.
//
// A result's address is the name of its file in data/. `repeats` is the address of the result that
// it reproduces, and `--check` prints "sound" for each valid result.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { html } from "../../reports/page/html/markup.ts";
import { TestSite } from "../bench/addons/publish/results.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { cli } from "../bench/cli/run-cli.ts";

const SITES_DIR = path.join(import.meta.dirname, "sites");

function unpackSite(archive: string): TestSite {
  const dir = newDir();
  execFileSync("tar", ["-xzf", path.join(SITES_DIR, archive), "-C", dir]);
  return new TestSite(dir);
}

test.each(fs.readdirSync(SITES_DIR))(
  "the site in %s passes --check and builds",
  async (archive) => {
    const site = unpackSite(archive);
    const originalFiles = site.readFiles();
    const addresses = Object.keys(originalFiles).flatMap(
      (name) => /^data\/(.+)\.json$/.exec(name)?.[1] ?? [],
    );
    const checked = await site.run("--check");
    expect(checked.exit, checked.out).toBe(0);
    expect(checked.out.match(/: sound/g)).toHaveLength(addresses.length);
    const built = await site.run();
    expect(built.exit, built.err).toBe(0);
    expect(site.readFiles()).toMatchObject(originalFiles);
    for (const address of addresses) {
      const { claims = [], repeats } = JSON.parse(site.read(`data/${address}.json`));
      const page = site.read(`r/${address}.html`);
      expect(site.read("results.html")).toContain(address);
      expect(site.read("all.csv")).toContain(address);
      // The ranking of the stores.
      expect(page).toContain('class="standing"');
      for (const { claim } of claims) expect(page).toContain(html`${claim}`.text);
      if (repeats !== undefined) expect(site.read(`r/${repeats}.html`)).toContain(address);
    }
  },
);

test.each(fs.readdirSync(SITES_DIR))("the site in %s accepts a new result", async (archive) => {
  const site = unpackSite(archive);
  const originalFiles = site.readFiles();
  const earlier = Object.keys(originalFiles).flatMap(
    (name) => /^data\/(.+)\.json$/.exec(name)?.[1] ?? [],
  );
  const addresses = [...earlier, await site.add({ day: 1 })];
  expect(site.readFiles()).toMatchObject(originalFiles);
  const checked = await site.run("--check");
  expect(checked.exit, checked.out).toBe(0);
  for (const address of addresses) {
    expect(checked.out).toContain(address);
    expect(site.read("results.html")).toContain(`r/${address}.html`);
  }
});

test("a claim that held only under older rules does not fail the repeated run", async () => {
  const file = path.join(unpackSite("6619346.tar.gz").dir, "data", "2026-12-26-66a21b8eab.json");
  const { exit, out } = await cli("run", file, "--out", path.join(newDir(), "again"));
  expect(out).toMatch(/^lostWrites > 0 \(also failed before\) +fails/m);
  expect(exit).toBe(0);
});
