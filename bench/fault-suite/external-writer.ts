// Fault cases whose store is written by a separate process. That writer is killed at a random
// moment, or some of its system calls are made to fail. The engine process then opens and checks
// the store that the writer left behind.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { ConformanceFailure } from "../../engines/conformance/expect.ts";
import { HangFailure, launchChild } from "../../engines/conformance/process.ts";
import { describeMappedWrites } from "../../engines/power-loss/strace-output.ts";
import type { FaultName } from "../../reports/model/fault-kinds.ts";
import { Random } from "../../workloads/random.ts";
import { EngineChild, type FaultSuiteLimits } from "./engine-child.ts";
import { type EngineTask, type NotTried, OPENED, type StoreAfterFault } from "./messages.ts";
import { STORE_FOLDER } from "./store-fixture.ts";
import {
  buildInjectionPrefix,
  buildRecordingPrefix,
  type Call,
  type CallKind,
  hasInjectedError,
  type Recording,
  readCalls,
  SYSCALLS_BY_KIND,
} from "./strace.ts";
import type { FaultyCycleResult } from "./write-cycles.ts";

export const ENGINE_PROCESS_PATH = fileURLToPath(new URL("./engine-process.ts", import.meta.url));

const WRITES_BEFORE_KILL_MAX = 400;
/** Largest number of consecutive system calls that fail with EIO. */
const FAILURES_MAX = 3;
/** "grow" stands for the system calls that need free disk space. */
const FULL_DISK_CALL_KINDS = ["grow"] as const;
const FAILING_DISK_CALL_KINDS = ["write", "sync", "read", "rename"] as const;

export class ExternalWriterCases {
  readonly #task: Omit<EngineTask, "task">;
  readonly #tempDir: string;
  readonly #limits: FaultSuiteLimits;
  #baseline: Recording | undefined;

  /** @param task the directories of the cases are created below `task.dir` */
  constructor(task: Omit<EngineTask, "task">, tempDir: string, limits: FaultSuiteLimits) {
    this.#task = task;
    this.#tempDir = tempDir;
    this.#limits = limits;
  }

  /** Runs the writer for case `n` of a fault. Resolves to undefined if the case does not exist. */
  runWriter(fault: FaultName, n: number): Promise<StoreAfterFault | NotTried | undefined> {
    const random = new Random(this.#task.seed).split(`${fault} ${n}`);
    return fault === "kill -9" ? this.#killWriter(random) : this.#injectIoErrors(fault, random);
  }

  /** Starts a writer process, and kills it after a random number of writes. */
  async #killWriter(random: Random): Promise<StoreAfterFault> {
    this.#resetDir();
    const writer = this.#start("write");
    const writesBeforeKill = 1 + random.nextBelow(WRITES_BEFORE_KILL_MAX);
    try {
      for (let i = 0; i < writesBeforeKill; i++) await writer.readResponse();
    } finally {
      await writer.kill();
    }
    const acknowledged = Number(writer.responses.at(-1) ?? 0);
    return { dir: this.#store, what: `killed after write ${acknowledged}`, acknowledged };
  }

  /** Simulates a disk that is temporarily full, or makes a few system calls of one kind fail. */
  async #injectIoErrors(
    fault: FaultName,
    random: Random,
  ): Promise<StoreAfterFault | NotTried | undefined> {
    const { calls: baselineCalls, mappedFile } = await this.#recordBaseline();
    // The remaining calls could fail, but surviving that says nothing about the mapped writes.
    if (mappedFile !== undefined) return { notTried: describeMappedWrites(mappedFile) };
    const isFull = fault === "full disk";
    const kinds = (isFull ? FULL_DISK_CALL_KINDS : FAILING_DISK_CALL_KINDS).filter(
      (kind) => filterCallsByKind(kind, baselineCalls).length > 0,
    );
    const kind = kinds[random.nextBelow(kinds.length)];
    if (kind === undefined)
      return {
        notTried: "the engine makes no system calls on its files that this fault can affect",
      };
    const candidates = filterCallsByKind(kind, baselineCalls);
    // A fault leaves no trace if a later write overwrites the affected data, so three cases in four
    // start in the last third of the calls.
    const from = random.nextBelow(4) === 0 ? 0 : Math.floor((candidates.length * 2) / 3);
    const { nth: first } = candidates[from + random.nextBelow(candidates.length - from)]!;
    const end = first + random.nextBelow(isFull ? candidates.length : FAILURES_MAX);
    const error = isFull ? ("ENOSPC" as const) : ("EIO" as const);
    const injection = { calls: SYSCALLS_BY_KIND[kind], error, first, last: end };
    const files = baselineCalls.map(({ file }) => file);
    this.#resetDir();
    const commandPrefix = buildInjectionPrefix(injection, this.#store, files, this.#trace);
    // The task "write in need" keeps writing while injected I/O errors make some writes fail.
    const writer = this.#start("write in need", commandPrefix);
    const ended = await waitForExit(writer);
    const what = `${error} for ${kind} calls ${first} to ${end}`;
    const [opened, resultJson] = writer.responses;
    if (!writer.isEngineRunning)
      throw new Error(`the writer process ended before the test began: ${ended.message}`);
    // A thread hit the fault early, so the store could not be opened and nothing was written.
    if (opened === undefined) return undefined;
    if (resultJson === undefined) throw new ConformanceFailure(`${what}: ${ended.message}`);
    // No thread made enough calls to reach the fault, so the engine has survived nothing.
    if (!hasInjectedError(this.#trace)) return undefined;
    return { dir: this.#store, what, faultyCycle: JSON.parse(resultJson) as FaultyCycleResult };
  }

  /** Records the system calls of a fault-free run, in order. The result is cached. */
  async #recordBaseline(): Promise<Recording> {
    if (this.#baseline !== undefined) return this.#baseline;
    this.#resetDir();
    await waitForExit(this.#start("write in need", buildRecordingPrefix(this.#trace)));
    this.#baseline = readCalls(this.#trace, this.#store, OPENED);
    return this.#baseline;
  }

  #start(task: EngineTask["task"], commandPrefix: readonly string[] = []): EngineChild {
    const childTask = { ...this.#task, task, dir: this.#dir };
    return new EngineChild(
      launchChild(childTask, this.#tempDir, ENGINE_PROCESS_PATH, commandPrefix),
      this.#limits,
    );
  }

  #resetDir(): void {
    fs.rmSync(this.#dir, { recursive: true, force: true });
    fs.mkdirSync(this.#dir);
  }

  get #dir(): string {
    return path.join(this.#task.dir, "outside");
  }

  get #trace(): string {
    return path.join(this.#task.dir, "calls");
  }

  get #store(): string {
    return path.join(this.#dir, STORE_FOLDER);
  }
}

function filterCallsByKind(kind: CallKind, calls: readonly Call[]): readonly Call[] {
  return calls.filter(({ name }) => (SYSCALLS_BY_KIND[kind] as readonly string[]).includes(name));
}

/**
 * Waits for the process to exit, and resolves to a failure that describes the exit. If the process
 * stops producing output, kills it and throws HangFailure.
 */
async function waitForExit(child: EngineChild): Promise<ConformanceFailure> {
  try {
    for (;;) await child.readResponse();
  } catch (error) {
    await child.kill();
    if (!(error instanceof ConformanceFailure) || error instanceof HangFailure) throw error;
    return error;
  }
}
