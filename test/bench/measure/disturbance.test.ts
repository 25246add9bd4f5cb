import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { summarizeSlices } from "../../../bench/measure/disturbance.ts";
import { hasProc } from "../../skips/skips.ts";

const NS = 25e6;
const slice = (operations: number, foreignNs = 0) => ({ ns: NS, operations, foreignNs });

test("a slice is dropped for its cause, whatever its rate", () => {
  const [slow, disturbed] = [slice(10), slice(5000, NS)];
  expect(summarizeSlices([slice(990), slow, disturbed], 2)).toEqual({
    count: 3,
    dropped: 1,
    operationNs: (2 * NS) / 1000,
  });
});

test("one tick of the system's counters is rounding", () => {
  expect(summarizeSlices([slice(1), slice(1, 1e7)], 2).dropped).toBe(0);
});

test("one busy core does not disturb a large machine", () => {
  expect(summarizeSlices([slice(1), slice(1, NS)], 64).dropped).toBe(0);
});

test("all slices count if hardly any is undisturbed", () => {
  const slices = [slice(1), slice(1, NS), slice(1, NS), slice(1, NS)];
  expect(summarizeSlices(slices, 2)).toEqual({ count: 4, dropped: 0 });
});

test("all slices count if one long disturbed slice is most of the time", () => {
  const stall = { ns: 10 * NS, operations: 1, foreignNs: 10 * NS };
  expect(summarizeSlices([slice(1), slice(1), stall], 2).dropped).toBe(0);
});

test.skipIf(!hasProc())("a child process is noticed after it has ended (needs /proc)", () => {
  // Test files share a process, which may still have the children of other tests.
  const url = new URL("../../../bench/measure/disturbance.ts", import.meta.url);
  const script = `
    const { watchChildren } = await import(${JSON.stringify(url)});
    const { execFileSync } = await import("node:child_process");
    const hasChild = watchChildren();
    const before = hasChild();
    execFileSync(process.execPath, ["-e", "while (process.cpuUsage().user < 50_000);"]);
    console.log(JSON.stringify([before, hasChild()]));`;
  const output = execFileSync(process.execPath, ["--input-type=module", "-e", script]);
  expect(JSON.parse(String(output))).toEqual([false, true]);
});
