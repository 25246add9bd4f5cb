// No scan mode leaves the scans of a workload without records.

import { expect, test } from "vitest";
import { createWorkloadByName } from "../../workloads/catalogue.ts";
import { DbBenchWorkload } from "../../workloads/db-bench/db-bench-workload.ts";
import { WorkloadError } from "../../workloads/errors.ts";
import { KEY_SHAPES } from "../../workloads/keys.ts";
import { OperationKind, type Workload } from "../../workloads/workload.ts";
import { createBlankOperation, decodeLatin1, takeClientOperations } from "./operation.ts";

const SIZES = { records: 1000, operations: 300, valueBytes: 10, seed: 1, clients: 1 };
const SCAN_MODES = ["plain", "reverse", "prefix", "prefix+reverse", "keys"];

/** Runs a workload on a set of keys, and returns the keys that each scan asks for and finds. */
function listScans(workload: Workload) {
  const load = takeClientOperations(workload.loadClient(0, 1), workload.recordCount);
  const stored = new Set(load.map(({ key }) => decodeLatin1(key)));
  const client = workload.runClient(0, 1);
  const operation = createBlankOperation();
  return Array.from({ length: workload.operationCount }).flatMap(() => {
    client.next(operation);
    const { kind, range, scanLength } = operation;
    const key = decodeLatin1(operation.key);
    if (kind === OperationKind.insert) stored.add(key);
    if (kind === OperationKind.delete) stored.delete(key);
    if (kind !== OperationKind.scan) return [];
    const gte = range === undefined ? key : decodeLatin1(range.gte);
    const lt = range?.lt && decodeLatin1(range.lt);
    const keys = [...stored].filter((each) => each >= gte && (!lt || each < lt)).sort();
    return { scanLength, found: (range?.reverse ? keys.reverse() : keys).slice(0, scanLength) };
  });
}

test.each(["queue", "time-series", "mix", "feed", "workloade", "mixgraph", "seekrandom"])(
  "the scans of %s find records in every mode that it does not refuse",
  (name) => {
    const properties = name === "mix" ? { scanproportion: "0.5" } : {};
    const all = SCAN_MODES.flatMap((scanMode) => {
      return KEY_SHAPES.map((keyShape) => ({ scanMode, keyShape }));
    });
    for (const settings of all) {
      const options = { ...SIZES, ...settings, properties, benchmark: name };
      let workload: Workload;
      try {
        workload =
          name === "seekrandom"
            ? new DbBenchWorkload(options)
            : createWorkloadByName(name, options);
      } catch (error) {
        if (error instanceof WorkloadError && error.code === "WORKLOAD_VALUE") continue;
        throw error;
      }
      const scans = listScans(workload);
      expect(scans.length).toBeGreaterThan(0);
      const empty = scans.filter(({ found }) => found.length === 0);
      expect(empty.length, JSON.stringify(settings)).toBe(0);
    }
  },
);

test("a queue without scans accepts the scan mode reverse", () => {
  const options = { ...SIZES, scanMode: "reverse", properties: { peekproportion: "0" } };
  expect(createWorkloadByName("queue", options).access).toBeUndefined();
});

test("a reverse query of time-series reads the points of the forward one", () => {
  const [forward, reverse] = ["plain", "reverse"].map((scanMode) => {
    return listScans(createWorkloadByName("time-series", { ...SIZES, scanMode }));
  });
  expect(reverse!.map(({ found }) => found.toReversed())).toEqual(
    forward!.map(({ found }) => found),
  );
});
