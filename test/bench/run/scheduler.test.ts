import { expect, test } from "vitest";
import { Journal } from "../../../bench/run/journal/journal.ts";
import {
  type RoundProgress,
  Scheduler,
  stopAfter,
  type Trial,
} from "../../../bench/run/scheduler.ts";
import { yieldToEventLoop } from "../../../engines/storage/machine.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { ENVIRONMENT, makeRow } from "../../reports/fixture.ts";

const DIR = "/out";
const ROW = makeRow({ intervals: 1, warmupIntervals: 0 });
const SPEC = { engines: { repeat: "2" } };

function setUp(journal?: Journal) {
  const controller = new AbortController();
  const log: string[] = [];
  let nowNs = 0;
  const scheduler = new Scheduler({
    journal,
    signal: controller.signal,
    clock: { now: () => nowNs },
    emit: () => {},
    probe: () => expect.fail("no engine should be probed"),
    parallelSimulations: 1,
    findCapacityBytes: () => 0,
    findDiskCapacityBytes: () => 1000,
  });
  /** Creates a trial of two runs, each of which takes a second and then calls `onRun`. */
  const createTrial = (engine: string, onRun?: (benchmark: string) => unknown): Trial => ({
    runs: [],
    key: engine,
    async *execute() {
      for (const benchmark of ["fill", "read"]) {
        nowNs += 1e9;
        await onRun?.(benchmark);
        log.push(`${engine} ${benchmark}`);
        yield { ...ROW, engine, benchmark };
      }
    },
  });
  return { scheduler, controller, log, createTrial };
}

function openJournal(disk: MemoryDisk, spec: object = SPEC): Journal | undefined {
  const fileSystem = disk.mount();
  if (!fileSystem.existsSync(DIR)) fileSystem.makeDirSync(DIR);
  const journal = Journal.open(fileSystem, DIR, { spec });
  journal?.beginSession(
    { startedAt: "2026-01-31T12:00:00.000Z", environment: ENVIRONMENT },
    () => 0,
  );
  return journal;
}

test("the stopping rule receives the round count and time, and ends the schedule", async () => {
  const { scheduler, createTrial } = setUp();
  const ruleInputs: RoundProgress[] = [];
  const { results } = await scheduler.run({
    planRound: (round) => [createTrial(`round ${round}`)],
    rule: (done) => (ruleInputs.push(done) < 3 ? 100 : 0),
  });
  expect(ruleInputs).toEqual([
    { rounds: 0, roundMs: 0 },
    { rounds: 1, roundMs: 2000 },
    { rounds: 2, roundMs: 2000 },
  ]);
  expect(results.map(({ trial }) => trial.key)).toEqual(["round 0", "round 1"]);
});

test("trials of one group run at the same time", async () => {
  const { scheduler, log, createTrial } = setUp();
  // Trials with the same `group` run concurrently, if the sum of their `bytes` fits the scheduler's
  // capacity.
  const demand = { group: "", bytes: 0 };
  const trials = [createTrial("slow", yieldToEventLoop), createTrial("fast")];
  await scheduler.run({ planRound: () => trials.map((trial) => ({ ...trial, demand })) });
  expect(log).toEqual(["fast fill", "fast read", "slow fill", "slow read"]);
});

test("stores with a memory limit run one after another if the disk cannot hold both", async () => {
  const { scheduler, log, createTrial } = setUp();
  const demand = { group: "", bytes: 0, diskBytes: 600 };
  const trials = [createTrial("a"), createTrial("b")];
  await scheduler.run({ planRound: () => trials.map((trial) => ({ ...trial, demand })) });
  expect(log).toEqual(["a fill", "a read", "b fill", "b read"]);
});

test.each([
  [false, ["a fill", "b fill", "b read"]],
  [true, ["a fill"]],
])("rows produced before an error are kept (stopsAtError: %s)", async (stopsAtError, expected) => {
  const { scheduler, log, createTrial } = setUp();
  const error = new Error("injected");
  const failing = createTrial("a", (benchmark) => benchmark === "read" && Promise.reject(error));
  const { results, failure } = await scheduler.run({
    planRound: () => [failing, createTrial("b")],
    stopsAtError,
  });
  expect(log).toEqual(expected);
  expect(results[0]).toMatchObject({ error, isComplete: false, rows: [{ benchmark: "fill" }] });
  expect(failure).toBe(stopsAtError ? error : undefined);
});

test("on resume, an interrupted trial restarts and complete trials are skipped", async () => {
  const disk = new MemoryDisk();
  const measure = async (abortIn?: string) => {
    const { scheduler, controller, log, createTrial } = setUp(openJournal(disk));
    const { results } = await scheduler.run({
      rule: stopAfter(3),
      planRound: (round) => [
        createTrial(`${round}`, () => `${round}` === abortIn && controller.abort()),
      ],
    });
    disk.kill();
    return { log, complete: results.map(({ isComplete }) => isComplete) };
  };
  expect((await measure("1")).complete).toEqual([true, false]);
  expect(await measure()).toEqual({
    log: ["1 fill", "1 read", "2 fill", "2 read"],
    complete: [true, true, true],
  });
});

test("a journal for a different spec is replaced if empty, and rejected otherwise", async () => {
  const disk = new MemoryDisk();
  openJournal(disk, { engines: { repeat: "5" } });
  disk.kill();
  openJournal(disk)!.add("a", [ROW]);
  disk.kill();
  expect(openJournal(disk, { engines: { repeat: "5" } })).toBeUndefined();
  disk.kill();
  expect(openJournal(disk)!.find("a")).toEqual([ROW]);
});
