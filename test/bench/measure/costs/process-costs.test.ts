import { expect, test } from "vitest";
import {
  createProcessCounters,
  ProcessCosts,
} from "../../../../bench/measure/costs/process-costs.ts";
import { Watch } from "../../../../bench/measure/record/watch.ts";
import { VirtualTime } from "../../virtual-time.ts";
import { FakeProcessCounters } from "../fake-process-counters.ts";

test("reads the CPU time of another process, even with parentheses in its name", () => {
  const text = "40 (a) b (c) S 1 40 1 0 -1 4194304 102 0 0 0 500 20 9 9 20 0 1 0 7\n";
  const read: string[] = [];
  const readFileSync = (path: string) => {
    read.push(path);
    return Buffer.from(text);
  };
  expect(createProcessCounters(40, { readFileSync }).cpuUsage()).toEqual({
    user: 5e6,
    system: 200_000,
  });
  expect(read).toEqual(["/proc/40/stat"]);
});

function createTwoNodes() {
  const nodes = [new FakeProcessCounters(), new FakeProcessCounters()] as const;
  const spend = () => {
    nodes[0].cpu = { user: 1000, system: 0 };
    nodes[1].cpu = { user: 2000, system: 500 };
    nodes[0].memory = { anon: 1, file: 2, shmem: 0 };
    nodes[1].memory = { anon: 10, file: 20, shmem: 0 };
    nodes[0].device = { read: 0, written: 4096, cancelled: 0 };
    nodes[1].device = { read: 4096, written: 8192, cancelled: 0 };
  };
  return { nodes, spend };
}

test("the costs of a cluster are the sums over its nodes", () => {
  const { nodes, spend } = createTwoNodes();
  const costs = new ProcessCosts(nodes);
  spend();
  const expected = {
    cpuNs: 3_500_000,
    peakAnonymousBytes: 11 * 1024,
    peakSharedBytes: 22 * 1024,
    deviceBytesRead: 4096,
    deviceBytesWritten: 12_288,
    deviceSource: "/proc/self/io",
  };
  expect(costs.end()).toEqual(expected);
});

test("omits a metric that one node is missing, and all costs if a node has exited", () => {
  const { nodes, spend } = createTwoNodes();
  nodes[1].absent.push("/proc/self/io");
  const costs = new ProcessCosts(nodes);
  spend();
  expect(Object.keys(costs.end()!)).toEqual(["cpuNs", "peakAnonymousBytes", "peakSharedBytes"]);
  nodes[1].cpuUsage = () => {
    throw new Error("ESRCH");
  };
  expect(costs.end()).toBeUndefined();
  expect(new ProcessCosts(nodes).end()).toBeUndefined();
});

test("the costs of a run are those of the processes that its Watch monitors", () => {
  const { nodes, spend } = createTwoNodes();
  const watch = new Watch(new VirtualTime(), new FakeProcessCounters());
  watch.processes = nodes;
  watch.begin({ stats: () => ({}), isElsewhere: true });
  watch.beginMeasurement();
  spend();
  expect(watch.end().costs!.cpuNs).toBe(3_500_000);
});
