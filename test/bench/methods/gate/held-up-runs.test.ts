import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import type { Row } from "../../../../reports/model/result.ts";
import { makeResult } from "../../../reports/fixture.ts";
import { makeHeldUpRows } from "../../../reports/held-up-rows.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cli } from "../../cli/run-cli.ts";
import { unwrap } from "../../cli/unwrap.ts";

function save(rows: readonly Row[], day: number): string {
  const file = path.join(newDir(), "result.json");
  const startedAt = new Date(Date.UTC(2026, 0, day)).toISOString();
  const environment = { ...makeResult([]).environment, gitCommit: String(day).padStart(40, "0") };
  fs.writeFileSync(file, JSON.stringify(makeResult(rows, { startedAt, environment })));
  return file;
}

const CASES = [
  { heldUp: "base", headRate: 85e3, exit: 1 },
  { heldUp: "head", headRate: 85e3, exit: 2 },
  { heldUp: "base", headRate: 100e3, exit: 2 },
  { heldUp: "head", headRate: 100e3, exit: 0 },
];
const ONLY_RATE = ["--metrics", "opsPerSec"];

test.each(CASES)(
  "100,000 against $headRate with $heldUp held up exits with $exit",
  async (each) => {
    const baseRows = makeHeldUpRows(100e3, each.heldUp === "base" ? 6 : 0);
    const headRows = makeHeldUpRows(each.headRate, each.heldUp === "head" ? 6 : 0);
    const baseline = path.join(newDir(), "baseline.json");
    fs.writeFileSync(baseline, (await cli("gate", "baseline", save(baseRows, 1))).out);
    const gate = await cli("gate", "compare", baseline, save(headRows, 2), ...ONLY_RATE);
    const files = Array.from({ length: 16 }, (_, i) => save(i < 12 ? baseRows : headRows, i + 1));
    const history = ["gate", "history", "--db", path.join(newDir(), "history.db")];
    await cli(...history, "--add", ...files);
    for (const { exit, out } of [gate, await cli(...history, ...ONLY_RATE)]) {
      expect(exit).toBe(each.exit);
      expect(unwrap(out).includes("only a lower bound")).toBe(each.exit === 2);
    }
  },
);

test("a lower bound can meet a limit, but cannot violate one", async () => {
  const file = save(makeHeldUpRows(100e3, 6), 1);
  const check = (limit: string) => cli("gate", "compare", file, file, "--metrics", limit);
  expect((await check("opsPerSec > 50k")).exit).toBe(0);
  expect((await check("opsPerSec > 200k")).exit).toBe(2);
});
