import { expect, test } from "vitest";
import type { PlannedRun, PlannedTrial } from "../../../../bench/plan/planned-run.ts";
import { GENERATOR_CONTROL } from "../../../../bench/run/checks/generator-control.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { makeLateRow } from "../../../reports/late-rows.ts";
import { createChecks } from "../../../support/run-checks.ts";

const RUN: PlannedRun = {
  ...{ index: 0, repeat: 1, seed: 1, target: "engine", engine: "lsm", clients: 1, faults: [] },
  ...{ engineSettings: { compress: false }, durability: "os", cacheBytes: 1e6 },
  offer: { kind: "open", arrivals: "constant", ratePerSec: 1000, schedule: "shared" },
  workload: {
    ...{ name: "workloadb", records: 10, operations: 1e6, warmupOperations: 0 },
    ...{ valueBytes: 10, properties: {} },
  },
};

function markInvalid(row: Row): Row {
  return { ...row, loop: { ...row.loop, invalid: true, invalidReason: "late" } as Row["loop"] };
}

async function charge(row: Row, control: Row | undefined, run = RUN) {
  const trials: PlannedTrial[] = [];
  const checks = createChecks([GENERATOR_CONTROL], "", async (trial) => {
    trials.push(trial);
    if (control === undefined) throw new Error("the control failed");
    return control;
  });
  const { loop } = await checks.after(row, run);
  return { loop, controls: trials.flatMap(({ runs }) => runs) };
}

test("an engine is charged with the lateness that `null` does not have", async () => {
  const { loop, controls } = await charge(
    markInvalid(makeLateRow(20e6, 20e6)),
    makeLateRow(1e4, 1e4),
  );
  expect(loop).toMatchObject({ invalid: false });
  expect(Object.keys(loop).filter((key) => /generator|Reason/.test(key))).toEqual([]);
  expect(controls).toMatchObject([{ engine: "null", offer: RUN.offer, workload: { seconds: 2 } }]);
  expect(controls[0]!.engineSettings).toEqual({});
});

test("the lateness of the control remains as an uncertainty", async () => {
  const { loop } = await charge(makeLateRow(20e6, 20e6), makeLateRow(5e6, 5e6));
  expect(loop).toMatchObject({ invalid: false, generatorLatenessNs: { p99: 5e6 } });
});

test.each([
  ["is beyond the generator too", markInvalid(makeLateRow(1e9, 1e9))],
  ["fails", undefined],
])("a run stays invalid if its control %s", async (_, control) => {
  const { loop } = await charge(markInvalid(makeLateRow(1e9, 1e9)), control);
  expect(loop).toMatchObject({ invalid: true, invalidReason: "late" });
});

test("a punctual run and a cluster get no control", async () => {
  expect((await charge(makeLateRow(20e6, 0), undefined)).controls).toEqual([]);
  const cluster = { ...RUN, target: "processes" } as const;
  expect((await charge(makeLateRow(20e6, 20e6), undefined, cluster)).controls).toEqual([]);
});
