// Fault cases whose store is written by a separate process. That writer is killed at a random
// moment, or some of its system calls are made to fail. The engine process then opens and checks
// the store that the writer left behind.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { ConformanceFailure } from "../../engines/conformance/expect.ts";
import { HangFailure, launch } from "../../engines/conformance/process.ts";
import type { FaultName } from "../../reports/model/fault-kinds.ts";
import { Random } from "../../workloads/random.ts";
import { EngineChild, type Limits } from "./engine-child.ts";
import type { Need } from "./lives.ts";
import { type EngineTask, type LeftStore, type NotTried, OPENED } from "./messages.ts";
import { STORE_FOLDER } from "./stage.ts";
import {
  CALLS,
  type Call,
  type CallKind,
  readCalls,
  throughFaults,
  throughRecorder,
} from "./strace.ts";

export const PROGRAM = fileURLToPath(
  new URL(
    import.meta.url.endsWith(".ts") ? "./engine-process.ts" : "./engine-process.js",
    import.meta.url,
  ),
);

const WRITES_BEFORE_KILL_MAX = 400;
const FAILURES_MAX = 3;
const GROWING = ["grow"] as const;
const FAILING = ["write", "sync", "read", "rename"] as const;

export class OutsideCases {
  readonly #task: Omit<EngineTask, "task">;
  readonly #tempDir: string;
  readonly #limits: Limits;
  #calls: readonly Call[] | undefined;

  /** @param task the directories of the cases are created below `task.dir` */
  constructor(task: Omit<EngineTask, "task">, tempDir: string, limits: Limits) {
    this.#task = task;
    this.#tempDir = tempDir;
    this.#limits = limits;
  }

  /** Runs the writer for case `n` of a fault. Resolves to undefined if the case does not exist. */
  play(fault: FaultName, n: number): Promise<LeftStore | NotTried | undefined> {
    const random = new Random(this.#task.seed).split(`${fault} ${n}`);
    return fault === "kill -9" ? this.#killWriter(random) : this.#letFail(fault, random);
  }

  /** Starts a writer process, and kills it after a random number of writes. */
  async #killWriter(random: Random): Promise<LeftStore> {
    this.#emptyFolder();
    const writer = this.#start("write");
    const wanted = 1 + random.nextBelow(WRITES_BEFORE_KILL_MAX);
    try {
      for (let i = 0; i < wanted; i++) await writer.nextAnswer();
    } finally {
      await writer.kill();
    }
    const acknowledged = Number(writer.answers.at(-1) ?? 0);
    return { dir: this.#store, what: `killed after write ${acknowledged}`, acknowledged };
  }

  /** Simulates a disk that is temporarily full, or makes a few system calls of one kind fail. */
  async #letFail(fault: FaultName, random: Random): Promise<LeftStore | NotTried | undefined> {
    const all = await this.#callsInNeed();
    const isFull = fault === "full disk";
    const kinds = (isFull ? GROWING : FAILING).filter((kind) => callsOf(kind, all).length > 0);
    const kind = kinds[random.nextBelow(kinds.length)];
    if (kind === undefined)
      return {
        notTried: "the engine makes no system calls on its files that this fault can affect",
      };
    const its = callsOf(kind, all);
    // A fault leaves no trace if a later write overwrites the affected data, so three cases in four
    // start in the last third of the calls.
    const from = random.nextBelow(4) === 0 ? 0 : Math.floor((its.length * 2) / 3);
    const { nth: first } = its[from + random.nextBelow(its.length - from)]!;
    const end = first + random.nextBelow(isFull ? its.length : FAILURES_MAX);
    const error = isFull ? ("ENOSPC" as const) : ("EIO" as const);
    const injection = { calls: CALLS[kind], error, first, last: end };
    const files = all.map(({ file }) => file);
    this.#emptyFolder();
    const through = throughFaults(injection, this.#store, files);
    const writer = this.#start("write in need", through);
    const ended = await untilEnd(writer);
    const what = `${error} for ${kind} calls ${first} to ${end}`;
    const [opened, need] = writer.answers;
    if (!writer.isAtWork)
      throw new Error(`the writer process ended before the test began: ${ended.message}`);
    // A thread hit the fault early, so the store could not be opened and nothing was written.
    if (opened === undefined) return undefined;
    if (need === undefined) throw new ConformanceFailure(`${what}: ${ended.message}`);
    return { dir: this.#store, what, need: JSON.parse(need) as Need };
  }

  /** Records the system calls of a fault-free run, in order. The result is cached. */
  async #callsInNeed(): Promise<readonly Call[]> {
    if (this.#calls !== undefined) return this.#calls;
    this.#emptyFolder();
    const trace = path.join(this.#task.dir, "calls");
    await untilEnd(this.#start("write in need", throughRecorder(trace)));
    this.#calls = readCalls(trace, this.#store, OPENED);
    fs.rmSync(trace);
    return this.#calls;
  }

  #start(task: EngineTask["task"], through: readonly string[] = []): EngineChild {
    const asked = { ...this.#task, task, dir: this.#dir };
    return new EngineChild(launch(asked, this.#tempDir, PROGRAM, through), this.#limits);
  }

  #emptyFolder(): void {
    fs.rmSync(this.#dir, { recursive: true, force: true });
    fs.mkdirSync(this.#dir);
  }

  get #dir(): string {
    return path.join(this.#task.dir, "outside");
  }

  get #store(): string {
    return path.join(this.#dir, STORE_FOLDER);
  }
}

function callsOf(kind: CallKind, calls: readonly Call[]): readonly Call[] {
  return calls.filter(({ name }) => (CALLS[kind] as readonly string[]).includes(name));
}

/**
 * Waits for the process to exit, and resolves to a failure that describes the exit. If the process
 * stops producing output, kills it and throws HangFailure.
 */
async function untilEnd(child: EngineChild): Promise<ConformanceFailure> {
  try {
    for (;;) await child.nextAnswer();
  } catch (error) {
    await child.kill();
    if (!(error instanceof ConformanceFailure) || error instanceof HangFailure) throw error;
    return error;
  }
}
