import { expect, test } from "vitest";
import { buildTraffic } from "../../../bench/spec/traffic.ts";

test("the remainder becomes updates if reads are given, and reads otherwise", () => {
  expect(buildTraffic({ percent: { reads: 80 } }).text).toBe("80 % reads, 20 % updates");
  expect(buildTraffic({ percent: { updates: 30 } }).text).toBe("70 % reads, 30 % updates");
  expect(buildTraffic({ percent: { scans: 10 } }).text).toBe("90 % reads, 10 % scans");
  expect(buildTraffic({ percent: {} }).text).toBe("50 % reads, 50 % updates");
  expect(buildTraffic({ percent: { reads: 100 } })).toMatchObject({
    text: "100 % reads",
    isWriting: false,
  });
});

test("--like uses the proportions of a core workload, which other flags override", () => {
  expect(buildTraffic({ percent: {}, like: "workloadd" })).toMatchObject({
    text: "95 % reads, 5 % inserts",
    properties: { requestdistribution: "latest", insertproportion: "5" },
  });
  expect(buildTraffic({ percent: {}, like: "workloadf" }).text).toBe(
    "50 % reads, 50 % read-modify-writes",
  );
  const changed = buildTraffic({ percent: { updates: 10, reads: 90 }, like: "workloada" });
  expect(changed.text).toBe("90 % reads, 10 % updates");
});

test("rejects percentages that do not add up, and deletes without inserts", () => {
  expect(() => buildTraffic({ percent: { reads: 80, updates: 30 } })).toThrow(
    "--reads 80% --updates 30% must add up to 100 %, got 110 %",
  );
  expect(() => buildTraffic({ percent: { reads: 50, updates: 30 } })).toThrow("100 %, got 80 %");
  expect(() => buildTraffic({ percent: { reads: 90, deletes: 10 } })).toThrow(
    "use at least --inserts 10%",
  );
});
