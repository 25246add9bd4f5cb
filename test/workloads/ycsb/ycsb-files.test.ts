// Compares YCSB's unmodified workload files with the presets of the same names.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { resolveProperties } from "../../../workloads/ycsb/core-settings.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { PRESETS, toPresetOverrides } from "../../../workloads/ycsb/presets.ts";
import { takeClientOperations } from "../operation.ts";

const vectors = process.env.RINGBENCH_VECTORS;

describe.skipIf(!vectors)("YCSB's workload files (needs RINGBENCH_VECTORS)", () => {
  test.each(PRESETS.map(({ name }) => name))("%s parses and equals the preset", (name) => {
    const file = readFileSync(join(vectors!, "ycsb", name), "latin1");
    const theirs = resolveProperties([file]);
    expect(theirs.warnings).toEqual([]);
    const ours = resolveProperties([], toPresetOverrides(PRESETS.find((p) => p.name === name)!));
    expect(theirs.core).toEqual(ours.core);
    const stream = (resolved: typeof theirs) =>
      takeClientOperations(new CoreWorkload(resolved, { name }).runClient(0, 1), 300);
    expect(stream(theirs)).toEqual(stream(ours));
  });

  test("-p overrides the properties of a file", () => {
    const file = readFileSync(join(vectors!, "ycsb", "workloada"), "latin1");
    const { core } = resolveProperties([file], ["recordcount=100000", "operationcount=200000"]);
    expect(core.recordCount).toBe(100_000);
    expect(core.operationCount).toBe(200_000);
    expect(core.requestDistribution).toBe("zipfian");
  });
});
