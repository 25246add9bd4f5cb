import { expect, test } from "vitest";
import { computeStatsDelta } from "../../../../bench/measure/record/stats-delta.ts";

test("counters become differences, ratios use them, and gauges keep their last value", () => {
  const before = {
    keys: 5,
    userBytesWritten: 1000,
    userBytesRead: 100,
    bytesWritten: { log: 1200, merge: 300 },
    bytesRead: { get: 400, scan: 50, merge: 900 },
    writeAmplification: 1.5,
    readAmplification: 4.5,
    cacheHits: 10,
    cacheMisses: 20,
    filterChecks: 7,
    filterFalsePositives: 1,
    stalls: 2,
    stallNs: 5000,
    syncs: 3,
    diskBytes: 9000,
    memoryBytes: { index: 1 },
  };
  const after = {
    ...before,
    keys: 6,
    userBytesWritten: 1500,
    userBytesRead: 300,
    bytesWritten: { log: 1800, merge: 700, hint: 0 },
    bytesRead: { get: 900, scan: 150, merge: 9900 },
    cacheHits: 15,
    cacheMisses: 120,
    stalls: 2,
    stallNs: 5000,
    syncs: 4,
    diskBytes: 9500,
    spaceAmplification: 1.3,
    memoryBytes: { index: 2 },
  };
  expect(computeStatsDelta(before, after)).toEqual({
    keys: 6,
    userBytesWritten: 500,
    userBytesRead: 200,
    bytesWritten: { log: 600, merge: 400, hint: 0 },
    bytesRead: { get: 500, scan: 100, merge: 9000 },
    writeAmplification: 2,
    // Reads by merges are background work, and do not count towards read amplification.
    readAmplification: 3,
    cacheHits: 5,
    cacheMisses: 100,
    filterChecks: 0,
    filterFalsePositives: 0,
    stalls: 0,
    stallNs: 0,
    syncs: 1,
    diskBytes: 9500,
    spaceAmplification: 1.3,
    memoryBytes: { index: 2 },
  });
});

test("unknown statistics stay absent, and no ratio divides by zero", () => {
  expect(computeStatsDelta({}, {})).toEqual({});
  const idle = { userBytesWritten: 10, userBytesRead: 10, bytesWritten: { log: 20 } };
  expect(computeStatsDelta(idle, { ...idle, writeAmplification: 2 })).toEqual({
    userBytesWritten: 0,
    userBytesRead: 0,
    bytesWritten: { log: 0 },
  });
  // Bytes were read, but none are attributed to gets or scans.
  const read = computeStatsDelta({}, { userBytesRead: 10, bytesRead: { recovery: 50 } });
  expect(read.readAmplification).toBeUndefined();
});

test("counters start at zero for an engine that was opened just for this benchmark", () => {
  const stats = { userBytesWritten: 100, bytesWritten: { log: 130 } };
  expect(computeStatsDelta({}, stats)).toEqual({ ...stats, writeAmplification: 1.3 });
});
