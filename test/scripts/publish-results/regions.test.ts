import { expect, test } from "vitest";
import type { Row } from "../../../reports/model/result.ts";
import type { Publication } from "../../../scripts/publish-results/data-files.ts";
import { fillRegions } from "../../../scripts/publish-results/regions.ts";
import { makeResult, makeRow } from "../../reports/fixture.ts";

const PUBLICATION = { conditionsKey: "a", experimentKey: "b", isVirtual: true, syncNs: 250_000 };

function makeRuns(engine: string, rates: number[], over: Partial<Row> = {}) {
  return rates.map((opsPerSec, i) => {
    return makeRow({ engine, opsPerSec, run: i + 1, operations: ["READ"], over });
  });
}

function fill(names: readonly string[], rows: readonly Row[], last: Partial<Publication> = {}) {
  const regions = names.map((name) => `<!-- results: ${name} -->\nold\n<!-- end -->\n`);
  const page = fillRegions(`Before.\n${regions.join("")}After.\n`, ({ name }) => {
    const publication = { ...PUBLICATION, ...(name === names.at(-1) && last) };
    return { result: makeResult(rows), publication };
  });
  return page.replaceAll(/[^\S\n]/g, " ");
}

function readCells(rows: readonly Row[], label = "operations", name = "own-c"): string[] {
  const lines = fill([name], rows).split("\n");
  const line = lines.find((each) => each.startsWith(`| ${label} |`))!;
  return line.slice(2, -2).split(" | ").slice(1);
}

const LSM = makeRuns("lsm", [200, 201, 199]);

test("a cell has the median and the share of the leader, which need not be our engine", () => {
  const [own, leader] = readCells([...makeRuns("pebble", [1000, 1005, 995]), ...LSM]);
  expect(own).toMatch(/^200\/s<br>20 % \((?:19|20) to 2[01]\)$/);
  expect(leader).toBe("**1.00 k/s**<br>**leader**");
});

test("a small share has two digits", () => {
  const [small] = readCells([...LSM, ...makeRuns("pebble", [2600, 2613, 2587])]);
  expect(small).toMatch(/^200\/s<br>7\.7 % \(7\.\d to [78]\.\d\)$/);
});

test("a row has no leader if the runs do not separate an engine from the best", () => {
  const [best, near] = readCells([...LSM, ...makeRuns("pebble", [150, 190, 240])]);
  expect(best).toBe("200/s<br>100 %");
  expect(near).toMatch(/^190\/s<br>95 % \(\d\d to \d{3}\)<br>undecided$/);
});

test("the lowest latency leads, and twice that latency is half of it", () => {
  const withP999 = (engine: string, p999: number) => {
    return makeRuns(engine, [1, 1, 1]).map((row) => {
      return { ...row, latencyNs: { ...row.latencyNs!, p999: p999 + 100 * row.run } };
    });
  };
  const rows = [...withP999("lsm", 2e6), ...withP999("pebble", 1e6)];
  const [slower, best] = readCells(rows, "p99.9", "own-a");
  expect(best).toContain("**leader**");
  expect(slower).toMatch(/^2\.00 ms<br>50 % \(/);
});

test("another durability is not compared, and leaves the row without a leader", () => {
  const unsynced = makeRuns("redb", [900, 900, 900], { durability: "memory" });
  const [best, , other] = readCells([...LSM, ...makeRuns("pebble", [50, 51, 49]), ...unsynced]);
  expect([best, other]).toEqual(["200/s<br>100 %", "900/s (durability memory)"]);
});

test("a table links to its result and its experiment, and the rest of the page stays", () => {
  const page = fill(["own-c"], LSM);
  expect(page).toMatch(/^Before\.\n.*\(data\/own-c\.json\.gz\).*own\/own-c\.yaml.*\nAfter\.\n$/s);
  expect(page).not.toContain("old");
});

test("a table names the engines whose runs had no time slices, or an unsteady rate", () => {
  const slices = { count: 8, dropped: 0 };
  const steady = makeRuns("lsm", [200, 201, 199], { slices });
  expect(fill(["own-c"], steady)).not.toMatch(/time slices|stabilised/);
  const repeated = makeRuns("pebble", [9, 9], { slices: { ...slices, contradicted: true } });
  const drifting = makeRuns("redb", [9], { slices, unsteady: ["rate"] });
  expect(fill(["own-c"], [...steady, ...repeated, ...drifting])).toContain(
    "There were no time slices in 2 of the runs (`pebble`). " +
      "The rate had not stabilised in 1 of the runs (`redb`).",
  );
  expect(fill(["own-c"], LSM)).toContain("There were no time slices in any run.");
});

test("a page states its machine, unless its results are from different conditions", () => {
  const names = ["machine", "own-a", "own-c"];
  expect(fill(names, LSM)).toMatch(/on a virtual machine: .* took 250 µs to append and sync/);
  expect(fill(names, LSM, { conditionsKey: "other" })).toContain("different conditions");
});
