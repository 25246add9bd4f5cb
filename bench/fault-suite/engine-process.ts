// The child process that runs one engine in the fault suite. It runs cases for its parent
// (suite.ts), or writes until it is killed. It is a separate process because a damaged store may
// crash it or make it hang.

import fs from "node:fs";
import { createInterface } from "node:readline";
import { sendLineToParent } from "../../engines/conformance/parent-pipe.ts";
import { registerSelfImports } from "../../engines/conformance/self-imports.ts";
import { loadEngine } from "../../engines/registry.ts";
import { FAULT_NAMES } from "../../reports/model/fault-kinds.ts";
import { FaultCases } from "./cases.ts";
import {
  type CaseRequest,
  type CaseResponse,
  ENGINE_RUNNING,
  type EngineTask,
  OPENED,
  SUITE_RUNNING,
} from "./messages.ts";
import { markWrite, type Recorder, RecordingError, recordOnce } from "./recorded-cycles.ts";
import { StoreFixture } from "./store-fixture.ts";
import { runMarkedCycles, writeUnderFaults } from "./write-cycles.ts";
import { applyWrite } from "./writes.ts";

async function serveCases(engineTask: EngineTask): Promise<void> {
  const { task: _, specifier, ...task } = engineTask;
  const module = await loadEngine(specifier);
  // The recording is stored next to this process's directory, not inside it, so that a replacement
  // process can reuse it.
  const record: Recorder = (recorded, name, start) => {
    const dir = `${task.dir}-${name}`;
    const tracedTask = JSON.stringify({ ...engineTask, task: recorded, dir });
    sendLineToParent(SUITE_RUNNING);
    try {
      return recordOnce(dir, [process.execPath, process.argv[1]!, tracedTask], start);
    } finally {
      sendLineToParent(ENGINE_RUNNING);
    }
  };
  const cases = await FaultCases.prepare({ module, ...task, record });
  sendLineToParent(
    JSON.stringify(Object.fromEntries(FAULT_NAMES.map((name) => [name, cases.getScope(name)]))),
  );
  sendLineToParent(ENGINE_RUNNING);
  for await (const line of createInterface({ input: process.stdin })) {
    const request = JSON.parse(line) as CaseRequest;
    try {
      const response =
        "fault" in request
          ? await cases.run(request.fault, request.n)
          : await cases.checkLeftover(request);
      sendResponse(response ?? null);
    } catch (error) {
      if (!(error instanceof RecordingError)) throw error;
      sendResponse({ notTried: error.message });
    }
  }
  process.exit(0);
}

function sendResponse(response: CaseResponse): void {
  sendLineToParent(JSON.stringify(response));
}

/**
 * Prints the number of each acknowledged write. The parent kills this process long before the loop
 * ends.
 */
async function writeUntilKilled(task: EngineTask): Promise<void> {
  const fixture = await load(task);
  sendLineToParent(ENGINE_RUNNING);
  const engine = await fixture.open();
  for (let n = 1; n < 1e6; n++) {
    await applyWrite(engine, n);
    sendLineToParent(String(n));
  }
}

async function runTracedCycles(task: EngineTask): Promise<void> {
  const fixture = await load(task);
  reportTracedProcess();
  await runMarkedCycles(fixture, (what, write) => {
    markWrite(task.dir, what, write);
    reportTracedProcess();
  });
  process.exit(0);
}

async function recover(task: EngineTask): Promise<void> {
  const fixture = await load(task);
  reportTracedProcess();
  await (await fixture.open()).close();
  process.exit(0);
}

async function runFaultyCycle(task: EngineTask): Promise<void> {
  const fixture = await load(task);
  sendLineToParent(ENGINE_RUNNING);
  const engine = await fixture.open();
  sendLineToParent(OPENED);
  sendLineToParent(
    JSON.stringify(await writeUnderFaults(engine, () => sendLineToParent(ENGINE_RUNNING))),
  );
  process.exit(0);
}

function reportTracedProcess(): void {
  sendLineToParent(`${ENGINE_RUNNING} by ${process.pid}`);
}

/**
 * Loads the engine, including its native library, which most engines load only when they open their
 * first store.
 */
async function load({ specifier, ...task }: EngineTask): Promise<StoreFixture> {
  const options = { module: await loadEngine(specifier), ...task };
  const dir = `${task.dir}-first`;
  await (await new StoreFixture({ ...options, dir }, false).open()).close();
  fs.rmSync(dir, { recursive: true, force: true });
  return new StoreFixture(options, false);
}

const TASKS = {
  // Runs fault cases at the parent's request.
  try: serveCases,
  write: writeUntilKilled,
  // Runs all write cycles under strace, to record their system calls.
  live: runTracedCycles,
  recover,
  // Runs one write cycle while the disk is full or failing.
  "write in need": runFaultyCycle,
} as const satisfies Readonly<Record<EngineTask["task"], unknown>>;

registerSelfImports();
// Ctrl-C in a terminal also reaches this process. Ignore it, because exiting would look like an
// engine crash.
process.on("SIGINT", () => {});
const task = JSON.parse(process.argv[2]!) as EngineTask;
await TASKS[task.task](task);
