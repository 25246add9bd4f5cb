// `choose` recommends nothing for a trace of which it replays too little.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { newDir } from "../../new-dir.ts";
import { withOneDataSet } from "../../one-data-set.ts";
import { cliWith, fakeCli } from "../../run-cli.ts";

/** Of its 100 data commands, `leftOut` are on a stream. */
function writeCapture(leftOut: number): string {
  const lines = Array.from({ length: 100 }, (_, i) => {
    const command = i < leftOut ? "XLEN" : i % 2 ? "INCR" : "GET";
    return `1.0 [0 lua] "PING"\n1.0 [0 lua] "${command}" "k${i % 10}"\n`;
  });
  const file = path.join(newDir(), "monitor.log");
  fs.writeFileSync(file, lines.join(""));
  return file;
}

async function choose(...flags: string[]) {
  const dir = newDir();
  const executor = withOneDataSet(
    createFakeExecutor({
      opsPerSec: ({ engine }) => (engine === "memory" ? 3000 : 1000),
    }),
  );
  const outcome = await cliWith(
    executor,
    "choose",
    ...flags,
    "--seconds",
    "10",
    "--dir",
    newDir(),
    "--out",
    dir,
  );
  return { ...outcome, dir, page: fs.readFileSync(path.join(dir, "report.html"), "utf8") };
}

const ENGINES = ["--engines", "memory,lsm"];
const FIRST_SENTENCE = /\n\nInconclusive: 11\s% of the trace's data commands are left out/;

test("a tenth of the data commands may be left out", async () => {
  const { exit, out, page } = await choose("--trace", writeCapture(10), ...ENGINES);
  expect([exit, out]).toEqual([0, expect.stringMatching(/^Recommended: memory/m)]);
  expect(page).toContain("Recommended: memory");
});

test("with more, the first sentence says so, and no output recommends an engine", async () => {
  const { exit, out, page, dir } = await choose("--trace", writeCapture(11), ...ENGINES);
  expect([exit, out]).toEqual([2, expect.stringMatching(FIRST_SENTENCE)]);
  expect(out + page).not.toMatch(/Recommended|Conclusive|Winner|(?:is|was) the fastest/);
  const published = await fakeCli("publish", dir, "--to", newDir());
  expect(published.err).not.toContain("its rows support");
});

test("the same holds for its model, for several answers, and for --try", async () => {
  const model = path.join(newDir(), "model.json");
  await fakeCli("trace", writeCapture(11), "--save-model", model);
  expect((await choose("--workload", model, ...ENGINES)).out).toMatch(FIRST_SENTENCE);
  const several = await choose("--trace", writeCapture(11), ...ENGINES, "--clients", "1,2");
  expect(several.out + several.page).not.toMatch(/Recommended|\bconclusive$|depends on the work/m);
  expect(several.out).toMatch(/^1 +undecided\n2 +undecided$/m);
  const tuning = ["--engines", "lsm", "--try", "--profiles", "tiered,fuse"];
  const tuned = await choose("--trace", writeCapture(11), ...tuning);
  expect([tuned.exit, tuned.out]).toEqual([2, expect.stringMatching(FIRST_SENTENCE)]);
});
