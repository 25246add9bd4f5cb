// The recorder of faults, with scripted nodes in virtual time. Polls come every 250 ms.

import { expect, test } from "vitest";
import { ActivityTotals } from "../../../bench/targets/activity-totals.ts";
import { type ObservedNodes, RecoveryRecorder } from "../../../bench/targets/recovery-recorder.ts";
import type { NodeActivity } from "../../../cluster/activity.ts";
import { Scheduler } from "../../../cluster/simulation/world/scheduler.ts";
import { Random } from "../../../workloads/random.ts";

const IDS = ["n1", "n2", "n3"];
type Member = NodeActivity["members"][number];

function createActivity(changes: Partial<NodeActivity>, ofN2: Partial<Member> = {}): NodeActivity {
  const member = { isUp: true, unchangedMs: 0, pendingHints: 0, deliveredHints: 0, readRepairs: 0 };
  return {
    ...{ startedMs: 1, clientRequests: 0, storesHints: true, schedulesAntiEntropy: true },
    ...{ antiEntropyRepairs: 0, dueComparisons: 0, incomingPartitions: 0, copiedPartitions: 0 },
    members: IDS.map((id) => ({ id, ...member, ...(id === "n2" && ofN2) })),
    ...changes,
  };
}

class Script {
  readonly scheduler = new Scheduler(new Random(1));
  readonly recorder: RecoveryRecorder;
  running = IDS;
  /** The view that n1 has of n2. */
  view: Partial<Member> = {};
  keysBehind: Record<string, number> = {};
  isComplete = true;
  readonly checked: string[] = [];

  constructor(compares = true) {
    const { scheduler } = this;
    const check: ObservedNodes["check"] = async (node, { waits, signal, skippedNodes }) => {
      this.checked.push([node, ...skippedNodes].join(" without "));
      while (waits && !signal.aborted && (this.keysBehind[node] ?? 0) > 0)
        await new Promise<void>((resolve) => scheduler.schedule(10_000, resolve));
      return { keysBehind: this.keysBehind[node] ?? 0, isComplete: this.isComplete };
    };
    const read = async (node: string) => {
      return { activity: createActivity({}, node === "n1" ? this.view : {}), unreached: [] };
    };
    const after = (delayNs: number, callback: () => void) => {
      const handle = scheduler.schedule(delayNs / 1000, callback);
      return () => scheduler.cancel(handle);
    };
    const nodes = { listRunning: () => this.running, read, ...(compares && { check }) };
    this.recorder = new RecoveryRecorder(nodes, { now: () => scheduler.nowUs * 1000 }, { after });
    this.recorder.begin();
  }

  async runUntil(atMs: number): Promise<void> {
    // After an event, the scheduler waits for pending promises.
    this.scheduler.schedule(0, () => {});
    await this.scheduler.run(atMs * 1000);
  }

  /** n2 is killed at 1.1 s, detected at 1.9 s, and back at 3.1 s, when n1 has 7 hints for it. */
  async killAndRestart(): Promise<void> {
    await this.runUntil(1100);
    const endOutage = this.recorder.beginOutage("kill", ["n2"]);
    this.running = ["n1", "n3"];
    await this.runUntil(1900);
    this.view = { isUp: false, unchangedMs: 100, pendingHints: 7 };
    await this.runUntil(2600);
    endOutage();
    await this.runUntil(3100);
    this.running = IDS;
    this.recorder.noteRunningNodes();
  }

  async end(atMs: number) {
    await this.runUntil(atMs);
    await this.recorder.end();
    return this.recorder.recovery!.outages;
  }
}

test("a node has caught up when its replicas say so, which may be after its hints", async () => {
  const script = new Script();
  script.keysBehind = { n2: 3 };
  await script.killAndRestart();
  await script.runUntil(3900);
  expect(script.checked).toEqual([]);
  script.view = { deliveredHints: 7 };
  await script.runUntil(5095);
  script.keysBehind = {};
  script.view = { deliveredHints: 7, readRepairs: 3 };
  await script.runUntil(6000);
  script.view = { deliveredHints: 7, readRepairs: 50 };
  const times = {
    startMs: 1100,
    detectedMs: 1900,
    returnedMs: 3100,
    startupMs: 500,
    drainedMs: 4000,
  };
  const counts = { deliveredHints: 7, readRepairs: 3, pendingHints: 0 };
  expect(await script.end(7000)).toMatchObject([{ ...times, caughtUpMs: 5100, ...counts }]);
});

test.each([
  ["it lacks keys", { keysBehind: { n2: 3 }, view: {} }, { keysBehind: 3 }],
  ["a hint is pending", { view: { pendingHints: 1 } }, { keysBehind: 0, pendingHints: 1 }],
  ["the check is incomplete", { isComplete: false, view: {} }, { isCheckIncomplete: true }],
])("a node has not caught up if %s", async (_, state, expected) => {
  const script = new Script();
  await script.killAndRestart();
  Object.assign(script, state);
  const [outage] = await script.end(7000);
  expect(outage).toMatchObject({ ...expected, observedUntilMs: 7000 });
  expect(outage).not.toHaveProperty("caughtUpMs");
});

test("a node is not checked while another considers it down, and so skips it", async () => {
  const script = new Script();
  await script.killAndRestart();
  script.view = { isUp: false };
  await script.runUntil(6000);
  expect(script.checked).toEqual([]);
});

test("without a comparison, delivered hints do not mean that a node has caught up", async () => {
  const script = new Script(false);
  await script.killAndRestart();
  script.view = { deliveredHints: 7 };
  const [outage] = await script.end(7000);
  expect(outage).toMatchObject({ drainedMs: 3250, deliveredHints: 7 });
  expect(outage).not.toHaveProperty("caughtUpMs");
  expect(outage).not.toHaveProperty("keysBehind");
});

test("after a partition all nodes are checked, except those that are down", async () => {
  const script = new Script();
  script.keysBehind = { n1: 2 };
  await script.runUntil(100);
  const heal = script.recorder.beginOutage("partition", ["n2"]);
  script.recorder.beginOutage("pause", ["n3"]);
  await script.runUntil(1100);
  heal();
  const [partition, pause] = await script.end(3000);
  expect(new Set(script.checked)).toEqual(new Set(["n1 without n3", "n2 without n3"]));
  expect(partition).toMatchObject({ keysBehind: 2, skippedNodes: ["n3"] });
  expect(pause).not.toHaveProperty("returnedMs");
});

test("a node catches up only after another one, which may have its writes, is back", async () => {
  const script = new Script();
  await script.killAndRestart();
  const resume = script.recorder.beginOutage("pause", ["n3"]);
  script.view = {};
  await script.runUntil(6100);
  resume();
  expect(await script.end(7000)).toMatchObject([{ caughtUpMs: 6250 }, { caughtUpMs: 6250 }]);

  const unfinished = new Script();
  await unfinished.killAndRestart();
  unfinished.recorder.beginOutage("pause", ["n3"]);
  unfinished.view = {};
  const [outage] = await unfinished.end(7000);
  expect(outage).toMatchObject({ keysBehind: 0, skippedNodes: ["n3"] });
  expect(outage).not.toHaveProperty("caughtUpMs");
});

test("faults that overlap on a node are one outage, until the last has ended", async () => {
  const script = new Script();
  await script.runUntil(100);
  const heal = script.recorder.beginOutage("partition", ["n2", "n3"]);
  await script.runUntil(1000);
  script.view = { readRepairs: 1 };
  await script.runUntil(2000);
  script.recorder.beginOutage("pause", ["n2"])();
  await script.runUntil(4100);
  heal();
  const merged = { kind: "partition+pause", nodes: ["n2", "n3"], startMs: 100, returnedMs: 4100 };
  expect(await script.end(7000)).toMatchObject([{ ...merged, readRepairs: 1 }]);
});

test("a later suspicion is not the detection of an outage that has passed", async () => {
  const script = new Script();
  script.keysBehind = { n2: 3 };
  await script.runUntil(100);
  script.recorder.beginOutage("pause", ["n2"])();
  await script.runUntil(2000);
  script.view = { isUp: false };
  const [outage] = await script.end(7000);
  expect(outage).not.toHaveProperty("detectedMs");
});

test("a second fault on a returned node ends the observation of the first", async () => {
  const script = new Script();
  await script.killAndRestart();
  await script.runUntil(3500);
  script.recorder.beginOutage("pause", ["n2"])();
  script.view = { deliveredHints: 7 };
  const [first, second] = await script.end(7000);
  expect(first).toMatchObject({ observedUntilMs: 3500, pendingHints: 7, deliveredHints: 0 });
  expect(first).not.toHaveProperty("caughtUpMs");
  expect(second).toMatchObject({ caughtUpMs: 3750, deliveredHints: 7 });
});

test("totals leave out the counts from before the run, and survive a restart", () => {
  const totals = new ActivityTotals();
  totals.add("n1", createActivity({ antiEntropyRepairs: 100 }), true);
  totals.add("n1", createActivity({ antiEntropyRepairs: 105 }, { deliveredHints: 4 }), false);
  totals.add("n1", createActivity({ startedMs: 2, antiEntropyRepairs: 200 }), false);
  const sum = { antiEntropyRepairs: 205, deliveredHints: 4, readRepairs: 0 };
  expect(totals.sumRepairs()).toEqual(sum);
  expect(totals.sumRepairs(["n2"])).toEqual({ ...sum, antiEntropyRepairs: 0 });
});

test("a long series is thinned, and keeps its ends and its peak", () => {
  const totals = new ActivityTotals();
  for (let i = 0; i < 5000; i++) {
    totals.add("n1", createActivity({}, { pendingHints: i === 1234 ? 99 : i % 2 }), false);
    totals.takeSample(i);
  }
  const times = totals.listSamples().map(({ atMs }) => atMs);
  expect(times.length).toBeLessThan(610);
  expect(times).toEqual(expect.arrayContaining([0, 1234, 4999]));
});
