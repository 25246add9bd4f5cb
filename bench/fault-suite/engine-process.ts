// The child process that runs one engine in the fault suite. It runs cases for its parent
// (suite.ts), or writes until it is killed. It is a separate process because a damaged store may
// crash it or make it hang.

import fs from "node:fs";
import { createInterface } from "node:readline";
import { answerToOwnName } from "../../engines/conformance/own-name.ts";
import { say } from "../../engines/conformance/say.ts";
import { loadEngine } from "../../engines/registry.ts";
import { FAULT_NAMES } from "../../reports/model/fault-kinds.ts";
import { FaultCases } from "./cases.ts";
import { liveWatched, writeInNeed } from "./lives.ts";
import {
  ENGINE_WORKS,
  type EngineAnswer,
  type EngineQuestion,
  type EngineTask,
  OPENED,
  SUITE_WORKS,
} from "./messages.ts";
import { markWrite, NotRecorded, type Recorder, recordOnce } from "./recorded-lives.ts";
import { Stage, type StageOptions } from "./stage.ts";
import { applyWrite } from "./writes.ts";

async function tryCases(asked: EngineTask): Promise<void> {
  const { task: _, specifier, ...task } = asked;
  const module = await loadEngine(specifier);
  // The recording is stored next to this process's directory, not inside it, so that a replacement
  // process can reuse it.
  const record: Recorder = (recorded, name, start) => {
    const dir = `${task.dir}-${name}`;
    const watched = JSON.stringify({ ...asked, task: recorded, dir });
    say(SUITE_WORKS);
    try {
      return recordOnce(dir, [process.execPath, process.argv[1]!, watched], start);
    } finally {
      say(ENGINE_WORKS);
    }
  };
  const cases = await FaultCases.prepare({ module, ...task, record }, task.seed);
  say(JSON.stringify(Object.fromEntries(FAULT_NAMES.map((name) => [name, cases.scopeOf(name)]))));
  say(ENGINE_WORKS);
  for await (const line of createInterface({ input: process.stdin })) {
    const question = JSON.parse(line) as EngineQuestion;
    try {
      const answer =
        "fault" in question
          ? await cases.run(question.fault, question.n)
          : await cases.judgeLeft(question);
      sayAnswer(answer ?? null);
    } catch (error) {
      if (!(error instanceof NotRecorded)) throw error;
      sayAnswer({ notTried: error.message });
    }
  }
  process.exit(0);
}

function sayAnswer(answer: EngineAnswer): void {
  say(JSON.stringify(answer));
}

/**
 * Prints the number of each acknowledged write. The parent kills this process long before the loop
 * ends.
 */
async function writeOn(task: EngineTask): Promise<void> {
  const stage = new Stage(await load(task), false);
  say(ENGINE_WORKS);
  const engine = await stage.open();
  for (let n = 1; n < 1e6; n++) {
    await applyWrite(engine, n);
    say(String(n));
  }
}

async function liveOnce(task: EngineTask): Promise<void> {
  const options = await load(task);
  sayWatched();
  await liveWatched(options, (what, write) => {
    markWrite(task.dir, what, write);
    sayWatched();
  });
  process.exit(0);
}

async function recover(task: EngineTask): Promise<void> {
  const stage = new Stage(await load(task), false);
  sayWatched();
  await (await stage.open()).close();
  process.exit(0);
}

async function writeOnce(task: EngineTask): Promise<void> {
  const stage = new Stage(await load(task), false);
  say(ENGINE_WORKS);
  const engine = await stage.open();
  say(OPENED);
  say(JSON.stringify(await writeInNeed(engine, () => say(ENGINE_WORKS))));
  process.exit(0);
}

function sayWatched(): void {
  say(`${ENGINE_WORKS} by ${process.pid}`);
}

/**
 * Loads the engine, including its native library, which most engines load only when they open their
 * first store.
 */
async function load({ specifier, ...task }: EngineTask): Promise<StageOptions> {
  const options = { module: await loadEngine(specifier), ...task };
  const dir = `${task.dir}-first`;
  await (await new Stage({ ...options, dir }, false).open()).close();
  fs.rmSync(dir, { recursive: true, force: true });
  return options;
}

const TASKS = {
  try: tryCases,
  write: writeOn,
  // Runs all write cycles under strace, to record their system calls.
  live: liveOnce,
  recover,
  // Runs one write cycle while the disk is full or failing.
  "write in need": writeOnce,
} as const satisfies Readonly<Record<EngineTask["task"], unknown>>;

answerToOwnName();
// Ctrl-C in a terminal also reaches this process. Ignore it, because exiting would look like an
// engine crash.
process.on("SIGINT", () => {});
const task = JSON.parse(process.argv[2]!) as EngineTask;
await TASKS[task.task](task);
