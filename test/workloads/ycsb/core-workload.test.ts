import { describe, expect, test } from "vitest";
import { type Operation, OperationKind } from "../../../workloads/workload.ts";
import { resolveProperties } from "../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { findPreset, PRESETS, toPresetOverrides } from "../../../workloads/ycsb/presets.ts";
import { computeChiSquarePValue } from "../generators/chi-square.ts";
import { computeYcsbZipfianDistribution } from "../generators/exact-distributions.ts";
import { decodeLatin1, takeClientOperations } from "../operation.ts";
import { createPresetWorkload, createTestCoreWorkload } from "./core.ts";
import { getField } from "./record-fields.ts";

const ALPHA = 1e-4;

function countKinds(operations: readonly Operation[]): number[] {
  const counts = [0, 0, 0, 0, 0, 0];
  for (const { kind } of operations) counts[kind] = counts[kind]! + 1;
  return counts;
}

describe("the operation mix", () => {
  test("includes all five operation kinds if their weights are equal", () => {
    const kinds = ["read", "update", "insert", "scan", "readmodifywrite"];
    const workload = createTestCoreWorkload(...kinds.map((kind) => `${kind}proportion=0.20`));
    const counts = countKinds(takeClientOperations(workload.runClient(0, 1), 100));
    for (const kind of [0, 1, 2, 3, 4]) expect(counts[kind]).toBeGreaterThan(1);
    expect(counts[OperationKind.delete]).toBe(0);
  });

  test("treats proportions as weights, which need not sum to 1", () => {
    const workload = createTestCoreWorkload(
      "readproportion=3",
      "updateproportion=0",
      "scanproportion=1",
    );
    const counts = countKinds(takeClientOperations(workload.runClient(0, 1), 40_000));
    expect(computeChiSquarePValue(counts, [0.75, 0, 0, 0.25, 0, 0])).toBeGreaterThan(ALPHA);
  });

  test.each<[string, readonly number[]]>([
    ["workloada", [0.5, 0.5, 0, 0, 0, 0]],
    ["workloadb", [0.95, 0.05, 0, 0, 0, 0]],
    ["workloadc", [1, 0, 0, 0, 0, 0]],
    ["workloadd", [0.95, 0, 0.05, 0, 0, 0]],
    ["workloade", [0, 0, 0.05, 0.95, 0, 0]],
    ["workloadf", [0.5, 0, 0, 0, 0.5, 0]],
  ])("of %s matches YCSB's proportions", (name, proportions) => {
    const counts = countKinds(
      takeClientOperations(createPresetWorkload(name).runClient(0, 1), 20_000),
    );
    if (name === "workloadc") expect(counts[OperationKind.read]).toBe(20_000);
    else expect(computeChiSquarePValue(counts, proportions)).toBeGreaterThan(ALPHA);
  });

  test("is fully specified by each preset, without YCSB's defaults", () => {
    for (const { name, properties } of PRESETS) {
      expect(resolveProperties([], toPresetOverrides(findPreset(name))).warnings).toEqual([]);
      expect(Object.keys(properties).filter((key) => key.endsWith("proportion"))).toHaveLength(5);
    }
    expect(() => findPreset("workloadg")).toThrow('unknown workload "workloadg"; did you mean');
  });
});

describe("the load phase", () => {
  test.each([1, 2, 3, 7, 64, 2000])("%i clients insert every key exactly once", (clients) => {
    const workload = createTestCoreWorkload(
      "insertstart=100",
      "insertcount=500",
      "insertorder=ordered",
    );
    const seen = new Map<number, string>();
    for (let index = 0; index < clients; index++) {
      const count = workload.loadCount(index, clients);
      expect(count).toBe(Math.floor(500 / clients) + (index < 500 % clients ? 1 : 0));
      for (const insert of takeClientOperations(workload.loadClient(index, clients), count)) {
        expect(insert.kind).toBe(OperationKind.insert);
        expect(insert.field).toBe(-1);
        expect(insert.value.length).toBe(1000);
        expect(seen.has(insert.keyNumber)).toBe(false);
        seen.set(insert.keyNumber, decodeLatin1(insert.key));
      }
    }
    expect(workload.recordCount).toBe(500);
    expect(seen.size).toBe(500);
    for (let k = 100; k < 600; k++) expect(seen.get(k)).toBe(`user${k}`);
  });
});

describe("the contents of operations", () => {
  test("reads and updates cover one field or all fields, as configured", () => {
    const read = "readproportion=1";
    const update = "updateproportion=0";
    const one = takeClientOperations(
      createTestCoreWorkload(read!, update!, "readallfields=false").runClient(0, 1),
      20_000,
    );
    const fields = new Array<number>(10).fill(0);
    for (const { field } of one) fields[field] = fields[field]! + 1;
    expect(computeChiSquarePValue(fields, new Array(10).fill(0.1))).toBeGreaterThan(ALPHA);
    expect(one.every(({ value }) => value.length === 0)).toBe(true);
    const all = takeClientOperations(createTestCoreWorkload(read!, update!).runClient(0, 1), 10);
    expect(all.every(({ field }) => field === -1)).toBe(true);

    const updates = ["readproportion=0", "updateproportion=1"];
    for (const { field, value } of takeClientOperations(
      createTestCoreWorkload(...updates).runClient(0, 1),
      50,
    )) {
      expect(field >= 0 && field < 10).toBe(true);
      expect(value.length).toBe(100);
    }
    for (const fullRecordSetting of ["writeallfields=true", "fieldcount=1"]) {
      const workload = createTestCoreWorkload(...updates, fullRecordSetting);
      for (const { field, value } of takeClientOperations(workload.runClient(0, 1), 50)) {
        expect(field).toBe(-1);
        expect(value.length).toBe(workload.fieldCount * 100);
      }
    }
  });

  test("scan lengths are uniform by default, and zipfian favours the shortest", () => {
    const scans = ["readproportion=0", "updateproportion=0", "scanproportion=1"];
    const range = ["minscanlength=3", "maxscanlength=12"];
    const lengths = (...others: string[]) => {
      const counts = new Array<number>(13).fill(0);
      for (const { scanLength } of takeClientOperations(
        createTestCoreWorkload(...scans, ...range, ...others).runClient(0, 1),
        20_000,
      ))
        counts[scanLength] = counts[scanLength]! + 1;
      return counts;
    };
    const uniform = Array.from({ length: 13 }, (_, i) => (i < 3 ? 0 : 0.1));
    expect(computeChiSquarePValue(lengths(), uniform)).toBeGreaterThan(ALPHA);
    const skewed = [0, 0, 0, ...computeYcsbZipfianDistribution(10, 0.99)];
    expect(
      computeChiSquarePValue(lengths("scanlengthdistribution=zipfian"), skewed),
    ).toBeGreaterThan(ALPHA);
  });

  test("with dataintegrity, written values pass the check and altered ones fail it", () => {
    const workload = createTestCoreWorkload(
      "dataintegrity=true",
      "readproportion=0",
      "updateproportion=1",
    );
    const [insert] = takeClientOperations(workload.loadClient(0, 1), 1);
    const { keyNumber, key, value } = insert!;
    expect(decodeLatin1(value).slice(0, 100)).toBe(
      "user6284781860667377211:field0:-56807877:2032869390:-165488160:1762371712:-169193395:" +
        "-1039977118:-10",
    );
    expect(workload.check!(keyNumber, key, value)).toBe(true);
    const damaged = Uint8Array.from(value);
    damaged[999]! ^= 1;
    expect(workload.check!(keyNumber, key, damaged)).toBe(false);
    expect(workload.check!(keyNumber, key, value.subarray(1))).toBe(false);
    expect(workload.check!(keyNumber, key, new Uint8Array(0))).toBe(false);

    const load = workload.loadClient(0, 1);
    const run = workload.runClient(0, 1);
    const records = new Map(
      takeClientOperations(load, 1000).map((insert) => [insert.keyNumber, insert.value]),
    );
    for (const update of takeClientOperations(run, 50)) {
      const before = records.get(update.keyNumber)!;
      const after = workload.mergeField(before, update.field, update.value);
      expect(workload.check!(update.keyNumber, update.key, after)).toBe(true);
    }
    expect(createTestCoreWorkload().check).toBeUndefined();
  });

  test("updates of varying length merge into the loaded records", () => {
    const varying = ["fieldlengthdistribution=uniform", "fieldlength=300", "readproportion=0"];
    const workload = createTestCoreWorkload(...varying, "updateproportion=1");
    const records = takeClientOperations(workload.loadClient(0, 1), 20).map(({ value }) => value);
    for (const { field, value } of takeClientOperations(workload.runClient(0, 1), 200)) {
      for (const record of records) {
        const merged = workload.mergeField(record, field, value);
        expect(Buffer.compare(getField(workload.layout, merged, field), value)).toBe(0);
      }
    }
  });
});

describe("replay", () => {
  const settings = toPresetOverrides(findPreset("workloada"));

  test("operations are determined by the seed and the client index", () => {
    for (const others of [[], ["fieldlengthdistribution=uniform"], ["scanproportion=1"]]) {
      const stream = (seed: number, index: number) =>
        takeClientOperations(
          createTestCoreWorkload(...settings, ...others, `ringbench.seed=${seed}`).runClient(
            index,
            4,
          ),
          200,
        );
      expect(stream(1, 2)).toEqual(stream(1, 2));
      expect(stream(1, 2)).not.toEqual(stream(1, 3));
      expect(stream(1, 2)).not.toEqual(stream(2, 2));
    }
  });

  test("a client's operations do not depend on other clients", () => {
    const alone = takeClientOperations(createTestCoreWorkload(...settings).runClient(1, 2), 100);
    const workload = createTestCoreWorkload(...settings);
    const other = workload.runClient(0, 2);
    const same = workload.runClient(1, 2);
    const together = Array.from({ length: 100 }, () => {
      takeClientOperations(other, 3);
      return takeClientOperations(same, 1)[0]!;
    });
    expect(together).toEqual(alone);
  });

  test("the reported properties reproduce the same workload", () => {
    const first = createTestCoreWorkload(...settings, "fieldcount=3", "ringbench.seed=9");
    const again = Object.entries(first.properties).map(([name, value]) => `${name}=${value}`);
    const second = new CoreWorkload(resolveProperties([], again), { name: "again" });
    expect(takeClientOperations(second.runClient(0, 1), 100)).toEqual(
      takeClientOperations(first.runClient(0, 1), 100),
    );
  });
});
