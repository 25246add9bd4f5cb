import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { describeProfile, loadCostProfile } from "../../../bench/costs/profile.ts";
import { UsageError } from "../../../bench/system/usage.ts";
import { listBuiltInEngines } from "../../../engines/registry.ts";
import { costProfileSchema } from "../../../reports/model/cost-profile.ts";
import { makeCostProfile, writeCostProfile } from "../../support/cost-profile.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-costs-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));

const STORING_ENGINES = listBuiltInEngines().filter((name) => name !== "null");

test.each(STORING_ENGINES)("%s has a valid built-in profile with a measured error", (engine) => {
  const profile = costProfileSchema.parse(loadCostProfile("auto", engine));
  expect(profile).toMatchObject({ engine, probeUs: expect.any(Number) });
  expect(Math.min(...Object.values(profile.error))).toBeGreaterThan(0);
});

test("a file is read, also with a byte-order mark", () => {
  const file = path.join(dir, "marked.json");
  fs.writeFileSync(file, `\ufeff${JSON.stringify(makeCostProfile(), null, 2)}\r\n`);
  expect(loadCostProfile(file, "memory")).toEqual(makeCostProfile());
});

test.each([
  ["a negative cost", { writeUs: -1 }, "is not a valid cost profile: writeUs"],
  ["frames that cost nothing", { frameUs: 0 }, "is not a valid cost profile: frameUs"],
  ["a frame of a second", { frameUs: 900_000 }, "is not a valid cost profile: frameUs"],
  ["errors in percent", { error: { throughput: 8, p50: 11, p99: 12 } }, "a fraction below 1"],
  ["no spread", { spread: [] }, "is not a valid cost profile: spread"],
  ["a spread that changes the costs", { spread: [5, 7] }, "spread: its mean must be 1"],
  ["unsorted syncs", { syncUs: [500, 100] }, "syncUs: the quantiles must not decrease"],
  ["another engine", { engine: "lsm" }, "is the cost profile of lsm, not of memory"],
])("a profile with %s is refused", (_, changes, message) => {
  const load = () => loadCostProfile(writeCostProfile(dir, changes), "memory");
  expect(load).toThrow(UsageError);
  expect(load).toThrow(message);
  expect(load).toThrow("ringbench quorum --calibrate --engine memory");
});

test.each([
  ['{"format": "ringbench-costs-1"', "is not JSON"],
  ["null", "is not a cost profile"],
  ['{"schemaVersion": 1}', "is not a cost profile"],
])("the file %s is refused", (text, message) => {
  const file = path.join(dir, "other.json");
  fs.writeFileSync(file, text);
  expect(() => loadCostProfile(file, "memory")).toThrow(message);
});

test("a word that is no file is taken for a mistyped keyword", () => {
  expect(() => loadCostProfile("off", "lsm")).toThrow("costs must be auto, none or the path");
  expect(() => loadCostProfile("off.json", "lsm")).toThrow("cannot read off.json: no such file");
});

test("only our own engines run without a profile, and only built-in ones have one", () => {
  expect(loadCostProfile(undefined, "lsm")).toBeUndefined();
  expect(() => loadCostProfile(undefined, "sqlite")).toThrow("cannot run in virtual time");
  expect(() => loadCostProfile("auto", "./my engine.ts")).toThrow("--engine './my engine.ts'");
});

test("the digest in a row changes with the costs, but not with the probe", () => {
  const probed = describeProfile("a", makeCostProfile({ probeUs: 900 }));
  expect(probed).toEqual(describeProfile("a", makeCostProfile()));
  const getDigest = (writeUs: number) => describeProfile("a", makeCostProfile({ writeUs })).digest;
  expect(getDigest(15)).toBe(getDigest(15));
  expect(getDigest(16)).not.toBe(getDigest(15));
});

test("a profile of an earlier release pays a frame for each read, and keeps a higher error", () => {
  const former = {
    wakeUs: undefined,
    socketReadUs: undefined,
    requestUs: undefined,
    commitUs: undefined,
  };
  const file = writeCostProfile(dir, { ...former, frameUs: 31 } as object);
  const profile = loadCostProfile(file, "memory")!;
  expect(profile).toMatchObject({ frameUs: 31, socketReadUs: 31, requestUs: 0, commitUs: 0 });
  const { independentError } = describeProfile(file, profile);
  expect(independentError).toEqual({ throughput: 0.25, p50: 0.38, p99: 0.37 });
});

test("a row has the error of independent cases, unless its own calibration was worse", () => {
  const error = { throughput: 0.01, p50: 0.01, p99: 0.9 };
  expect(describeProfile("a", makeCostProfile({ error }))).toMatchObject({
    error,
    independentError: { throughput: 0.22, p50: 0.14, p99: 0.9 },
  });
});
