import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { makeQuorumRow } from "../../../../reports/quorum-fixture.ts";
import { makeCostProfile } from "../../../../support/cost-profile.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { newDir } from "../../new-dir.ts";
import { cli, cliWith } from "../../run-cli.ts";

test("a fixed rate gets no bars, and the progress names a killed node", async () => {
  const profile = path.join(newDir(), "costs.json");
  fs.writeFileSync(profile, JSON.stringify(makeCostProfile()));
  const levels = "--read-level QUORUM --write-level QUORUM";
  const load = "--rate 500 --records 100 --operations 500";
  const line = `quorum ${levels} ${load} --p99 500 --survive nodes=1 --engine memory --costs`;
  const { out, err } = await cli(...line.split(" "), profile);
  expect(out).toContain("ops/s");
  expect(out).not.toContain("█");
  // The loss is measured in the survey, at a higher rate for the headroom, and with fan-out r.
  expect(err.match(/^(?:\S+ )?memory \(3 nodes, QUORUM\) write-read, .*n3 down: /gm)).toHaveLength(
    3,
  );
});

test("the grid recommends only the overall answer, and has the p99 during the loss", async () => {
  const out = newDir();
  const levels = "--read-level QUORUM,ONE --write-level QUORUM --operations 2000";
  const line = `quorum ${levels} --nodes 3,6 --rate 1000 --p99 20 --survive nodes=1 --out`;
  const { staleness } = makeQuorumRow({ r: 2, w: 2, staleReads: 0 });
  const executor = createFakeExecutor({
    latencyNs: () => 1e6,
    amendRow: (row) => ({ ...row, staleness }),
  });
  await cliWith(executor, ...line.split(" "), out);
  const page = fs.readFileSync(path.join(out, "report.html"), "utf8");
  const marks = [
    .../<table class="level-grid">.*?<\/table>/s
      .exec(page)![0]
      .matchAll(/class="mark[^>]*>([^<]*)/g),
  ].map(([, text]) => text);
  expect(marks.filter((text) => /recommended|best/.test(text!))).toEqual([
    "recommended",
    "qualifies, best of its line",
  ]);
  expect(page).toContain("p99 in an outage");
});

const SMALL = ["--records", "20", "--operations", "60", "--clients", "2", "--n", "2"];

test.each([
  ["settings", [], /^R +W /],
  ["levels", ["--level", "ONE,ALL"], /^engine +level /],
])("the tables of %s have one layout, also without writes", async (_, flags, start) => {
  const { out } = await cli("quorum", "--workload", "workloada,workloadc", ...SMALL, ...flags);
  const lines = out.split("\n");
  const heads = lines.filter((line) => start.test(line));
  expect(heads).toEqual([heads[0], heads[0]]);
  expect(lines.filter(({ length }) => length > 100)).toEqual([]);
  expect(out).not.toMatch(/ 0 ns +0 ns +(0 %|possible|never)/);
});
