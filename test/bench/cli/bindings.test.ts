// Runs the commands on a real binding, and checks how each output names it.

import fs from "node:fs";
import { expect, test } from "vitest";
import type { Result } from "../../../reports/model/result.ts";
import { inTempDir } from "../../engines/support/stores.ts";
import { testWithEngine } from "../../skips/engine-test.ts";
import { countedCli } from "./counted-cli.ts";
import { cli, inProcessCli } from "./run-cli.ts";

const SPEC = `engine: [sqlite, memory]
workload: { name: readrandom, records: 200, operations: 200 }
repeat: 2
claims: [memory opsPerSec > 0.001x sqlite]
`;

const read = (file: string) => fs.readFileSync(file, "utf8");

/** Rewrites a result as a release without the field `binding` would have written it. */
function writeAsOld(from: string, dir: string): string {
  fs.cpSync(from, dir, { recursive: true });
  const text = read(`${from}/result.json`).replaceAll(", adapter 2", "");
  const omit = (key: string, value: unknown) => (key === "binding" ? undefined : value);
  fs.writeFileSync(`${dir}/result.json`, JSON.stringify(JSON.parse(text, omit)));
  return dir;
}

test("run marks a binding, and the gate notes a baseline of an earlier adapter", async () => {
  await inTempDir(async (dir) => {
    fs.writeFileSync(`${dir}/spec.yaml`, SPEC);
    const { out } = await inProcessCli("run", `${dir}/spec.yaml`, "--out", `${dir}/new`);
    expect(out).toMatch(/^\s*sqlite \(binding\) +\d/m);
    expect(out).not.toContain("memory (binding)");
    expect(read(`${dir}/new/report.html`)).toContain("sqlite (binding)</span>");
    expect(read(`${dir}/new/claims.md`)).toContain("A binding for Node slows sqlite; avoid it");
    const { rows } = JSON.parse(read(`${dir}/new/result.json`)) as Result;
    expect(new Set(rows.map(({ engine, binding }) => `${engine} ${binding}`))).toEqual(
      new Set(["sqlite node:sqlite", "memory undefined"]),
    );

    const compareWith = async (base: string) => {
      fs.writeFileSync(`${base}.json`, (await cli("gate", "baseline", base)).out);
      return (await cli("gate", "compare", `${base}.json`, `${dir}/new`)).out;
    };
    const old = await compareWith(writeAsOld(`${dir}/new`, `${dir}/old`));
    expect(old).toMatch(/sqlite was measured with different revisions/);
    expect(old).not.toMatch(/memory was measured/);
    expect(await compareWith(`${dir}/new`)).not.toMatch(/revisions/);
  });
});

testWithEngine(
  "lmdb",
  "choose measures lmdb at the requested level, and says what a kept store does",
  async () => {
    await inTempDir(async (dir) => {
      const args = ["--engines", "lmdb,memory", "--data", "200kB", "--seconds", "1"];
      const { out } = await countedCli("choose", ...args, "--out", `${dir}/new`);
      const { rows } = JSON.parse(read(`${dir}/new/result.json`)) as Result;
      expect(new Set(rows.map(({ engine }) => engine))).toEqual(new Set(["lmdb", "memory"]));
      expect(rows.filter(({ stats }) => stats.durability !== undefined)).toEqual([]);
      expect(out).toMatch(/^lmdb \(binding\) +\d/m);
      expect(out).toMatch(/^Recommended: memory, .*\nlmdb .* only as a scratch store/m);
      for (const result of [`${dir}/new`, writeAsOld(`${dir}/new`, `${dir}/old`)]) {
        await cli("report", result);
        const page = read(`${result}/report.html`);
        expect(page).toContain("lmdb (binding)");
        expect(page).toContain("only as a scratch store");
        expect(page).not.toContain("(binding) (binding)");
      }
    });
  },
);
