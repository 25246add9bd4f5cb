import { describe, expect, test } from "vitest";
import {
  buildComparisonSets,
  labelResults,
  listReportSubjects,
} from "../../../reports/analysis/groups.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { makeResult } from "../fixture.ts";
import { makeQuorumRow } from "../quorum-fixture.ts";

/**
 * A subject is a store with particular settings, which a report compares with other subjects.
 * "a" and "b" are the labels of the results.
 */
function listSubjectNames(results: readonly Result[]): string[] {
  return listReportSubjects(results, ["a", "b"]).map(({ name }) => name);
}

/** A row's factors are the values of the settings that its experiment varies. */
function createRowWithFactors(factors: Row["factors"], over: Partial<Row> = {}): Row {
  return makeQuorumRow({ r: 1, w: 1, over: { ...over, ...(factors && { factors }) } });
}

describe("the subjects of a report", () => {
  test("are named by engine, plus the settings in which they differ", () => {
    const rows = [makeQuorumRow({ r: 1, w: 1 }), makeQuorumRow({ r: 1, w: 1, run: 2 })];
    expect(listSubjectNames([makeResult(rows)])).toEqual(["memory"]);
    const more = [...rows, makeQuorumRow({ r: 1, w: 2 })];
    expect(listSubjectNames([makeResult(more)])).toEqual(["memory w1", "memory w2"]);
    const cluster = { ...rows[0]!.cluster!, conflicts: "lww", sloppy: true };
    const lww = makeQuorumRow({ r: 1, w: 1, over: { cluster } });
    expect(listSubjectNames([makeResult([rows[0]!, lww])])).toEqual([
      "memory dvv",
      "memory lww sloppy",
    ]);
  });

  test("keep their names across results, and are listed together by setting", () => {
    const one = makeResult([makeQuorumRow({ r: 1, w: 1 })]);
    const two = makeResult([makeQuorumRow({ r: 2, w: 1 }), makeQuorumRow({ r: 1, w: 1 })]);
    expect(listSubjectNames([one, two])).toEqual([
      "memory r1 · a",
      "memory r1 · b",
      "memory r2 · b",
    ]);
  });

  test("are split by a factor that no other field of the row shows", () => {
    const byClients = [
      createRowWithFactors({ clients: 8 }, { concurrency: 8 }),
      createRowWithFactors({ clients: 9 }),
    ];
    expect(
      listSubjectNames([makeResult([byClients[0]!, { ...byClients[1]!, concurrency: 9 }])]),
    ).toEqual(["memory"]);
    const skew = [createRowWithFactors({ theta: 0.5 }), createRowWithFactors({ theta: 0.99 })];
    expect(listSubjectNames([makeResult(skew)])).toEqual(["memory theta 0.5", "memory theta 0.99"]);
  });

  test("are not compared across conditions, and each set's title names its conditions", () => {
    const conditions: readonly Partial<Row>[] = [
      { conditions: { pause: 5 } },
      { conditions: { pause: 9 } },
      { waitForCompactions: true },
    ];
    const results = conditions.map((over) => makeResult([makeQuorumRow({ r: 1, w: 1, over })]));
    const sets = buildComparisonSets(results, listReportSubjects(results, ["a", "b", "c"]));
    const titles = sets.map(({ title }) => title.split(" · ")[1]);
    expect(titles).toEqual(["pause 5", "pause 9", "writes wait for compactions"]);
  });

  test("are compared without failed runs, and never across targets or faults", () => {
    const faults = [{ kind: "kill", atMs: 1000, of: ["n2"] }];
    const rows = [
      createRowWithFactors({}),
      createRowWithFactors({}, { failure: "no node answered" }),
      createRowWithFactors({}, { target: "processes" }),
      createRowWithFactors({}, { faults }),
    ];
    const results = [makeResult(rows)];
    const sets = buildComparisonSets(results, listReportSubjects(results, [""]));
    expect(sets.map((set) => set.groups.flatMap((group) => group.rows))).toEqual([
      [rows[0]],
      [rows[2]],
      [rows[3]],
    ]);
    expect(sets[2]!.title).toBe("write-read · virtual time · kill n2 at 1.00\u202fs");
  });
});

test("the work of grouping each row does not grow with the number of rows", () => {
  /** Returns the average number of field reads per row that grouping makes. */
  const countReadsPerRow = (count: number, over: (i: number) => Partial<Row>): number => {
    let reads = 0;
    const rows = Array.from({ length: count }, (_, i) => {
      const row = makeQuorumRow({ r: 1, w: 1, over: over(i) });
      return new Proxy(row, {
        get(target, name) {
          reads++;
          return Reflect.get(target, name);
        },
      });
    });
    const results = [makeResult(rows)];
    buildComparisonSets(results, listReportSubjects(results, labelResults(results)));
    return reads / count;
  };
  const sweeps: readonly ((i: number) => Partial<Row>)[] = [
    (i) => ({ concurrency: i + 1 }),
    (i) => ({ factors: { theta: i } }),
    (i) => ({ engine: `engine ${i}` }),
    (i) => ({ run: i + 1 }),
  ];
  for (const over of sweeps)
    expect(countReadsPerRow(400, over)).toBeLessThan(1.1 * countReadsPerRow(100, over));
});
