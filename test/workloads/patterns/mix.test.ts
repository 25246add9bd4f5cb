import { expect, test } from "vitest";
import { OperationKind } from "../../../workloads/workload.ts";
import { computeChiSquarePValue } from "../generators/chi-square.ts";
import { takeClientOperations } from "../operation.ts";
import { countOccurrences, createTestWorkload } from "./patterns.ts";

const CHURN = {
  readproportion: "80",
  updateproportion: "5",
  insertproportion: "5",
  deleteproportion: "5",
  scanproportion: "5",
};

test("operations occur in the configured proportions", () => {
  const operations = takeClientOperations(
    createTestWorkload("mix", { properties: CHURN }).runClient(0, 1),
    8000,
  );
  const counts = countOccurrences(
    operations.map(({ kind }) => kind),
    6,
  ).filter((count) => count > 0);
  expect(computeChiSquarePValue(counts, [0.8, 0.05, 0.05, 0.05, 0.05])).toBeGreaterThan(1e-3);
  for (const { kind, scanLength } of operations) {
    expect(scanLength).toBe(kind === OperationKind.scan ? 50 : 0);
  }
});

test("inserts add new keys, deletes remove the oldest, and the rest use live keys", () => {
  const workload = createTestWorkload("mix", { properties: CHURN });
  const clients = [workload.runClient(0, 2), workload.runClient(1, 2)];
  let oldest = 0;
  let next = 1000;
  for (let step = 0; step < 20_000; step++) {
    const { kind, keyNumber } = takeClientOperations(clients[step % 2]!, 1)[0]!;
    if (kind === OperationKind.insert) expect(keyNumber).toBe(next++);
    else if (kind === OperationKind.delete) expect(keyNumber).toBe(oldest++);
    else expect(keyNumber >= oldest && keyNumber < next).toBe(true);
  }
  expect(next).toBeGreaterThan(1500);
});

test("a later run continues from the records that an earlier run left", () => {
  // The earlier run inserted 70 records after the 1000 loaded ones, and deleted 30.
  const properties = { insertproportion: "1", inserted: "70", deleted: "30" };
  const operations = takeClientOperations(
    createTestWorkload("mix", { properties }).runClient(0, 1),
    100,
  );
  const inserts = operations.filter(({ kind }) => kind === OperationKind.insert);
  expect(inserts[0]!.keyNumber).toBe(1070);
});

test("skew 0 is uniform, and the latest distribution favours the newest record", () => {
  const reads = { readproportion: "1", updateproportion: "0" };
  const countKeyDraws = (properties: Record<string, string>) => {
    const workload = createTestWorkload("mix", {
      records: 10,
      properties: { ...reads, ...properties },
    });
    return countOccurrences(
      takeClientOperations(workload.runClient(0, 1), 5000).map(({ keyNumber }) => keyNumber),
      10,
    );
  };
  const uniform = Array.from({ length: 10 }, () => 0.1);
  expect(computeChiSquarePValue(countKeyDraws({ skew: "0" }), uniform)).toBeGreaterThan(1e-3);
  const latest = countKeyDraws({ requestdistribution: "latest" });
  expect(latest[9]).toBe(Math.max(...latest));
  expect(countKeyDraws({})[0]).toBeGreaterThan(1000);
});

test("inserted keys are unique and interleave with the loaded keys", () => {
  const properties = { insertproportion: "1", readproportion: "0", updateproportion: "0" };
  const workload = createTestWorkload("mix", { properties });
  const loaded = takeClientOperations(workload.loadClient(0, 1), 1000).map(({ key }) =>
    Buffer.from(key),
  );
  const added = takeClientOperations(workload.runClient(0, 1), 1000).map(({ key }) =>
    Buffer.from(key),
  );
  expect(new Set([...loaded, ...added].map((key) => key.toString("hex"))).size).toBe(2000);
  const sorted = loaded.toSorted(Buffer.compare);
  const middle = added.filter((key) => Buffer.compare(key, sorted[500]!) < 0).length;
  expect(middle).toBeGreaterThan(400);
  expect(middle).toBeLessThan(600);
});

test("rejects proportions that are all 0", () => {
  const properties = { readproportion: "0", updateproportion: "0" };
  expect(() => createTestWorkload("mix", { properties })).toThrow(
    "at least one proportion must be greater than 0",
  );
});
