import { expect, test } from "vitest";
import { diffNodeCounters } from "../../../../bench/measure/record/node-counters.ts";
import type { CpuTimes, NodeActivity } from "../../../../cluster/activity.ts";

function createNode(readRepairs: number, cpu?: CpuTimes, startedMs = 1) {
  return { activity: { startedMs, members: [{ readRepairs }] } as unknown as NodeActivity, cpu };
}

const BEFORE = createNode(1, { totalNs: 100, engineNs: 10 });
const AFTER = createNode(3, { totalNs: 400, engineNs: 60 });

test("sums the differences of all nodes, and keeps what this machine has measured", () => {
  const diff = diffNodeCounters.bind(undefined, [BEFORE, BEFORE], [AFTER, AFTER]);
  expect(diff(undefined)).toEqual({ readRepairs: 4, costs: { cpuNs: 600, engineCpuNs: 100 } });
  expect(diff({ cpuNs: 590 }).costs).toEqual({ cpuNs: 590, engineCpuNs: 100 });
});

test.each([
  ["is of an earlier release", createNode(0), createNode(0), { readRepairs: 2 }],
  [
    "does not know its engines' time",
    createNode(0, { totalNs: 0 }),
    createNode(0, { totalNs: 50 }),
    { readRepairs: 2, costs: { cpuNs: 350 } },
  ],
  ["has restarted", BEFORE, createNode(3, AFTER.cpu, 2), {}],
  ["has stopped responding", BEFORE, {}, {}],
])("reports no partial sum if a node %s", (_, before, after, expected) => {
  expect(diffNodeCounters([BEFORE, before], [AFTER, after], undefined)).toEqual(expected);
});
