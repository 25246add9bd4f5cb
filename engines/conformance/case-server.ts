// Runs cases in a separate process, because an engine may hang, crash or exit the process; the
// parent handles that (supervisor.ts). The two sides exchange lines of text, one request at a time;
// the server's lines are JSON.
//
//   server                                     supervisor
//   {"kind":"loaded", ...}          ->         gets the engine's metadata and the list of cases
//                                   <-         the name of a case
//   {"kind":"finished"}             ->
//                                   <-         any line, to request the result
//   {"kind":"result","outcome":...} ->
//
// The extra round trip lets an event-loop tick pass between the end of a case and its result. An
// unhandled rejection ends the process in that tick, and so counts as a failure of the case that
// caused it.

import { flushCompileCache } from "node:module";
import { createInterface } from "node:readline";
import { findErrorPosition } from "../error-position.ts";
import { getErrorMessage } from "../errors.ts";
import { nodeFileSystem } from "../storage/machine.ts";
import type { ConformanceOptions } from "./case.ts";
import { describeError, getEngineErrorCode } from "./expect.ts";
import type { CasesTask } from "./process.ts";
import { type ListedCase, loadSubject, type Subject, type SubjectInfo } from "./subject.ts";
import type { Outcome } from "./suite.ts";

export type ServerLine =
  | {
      readonly kind: "loaded";
      /** The metadata of the subject: the engine or compaction policy under test. */
      readonly facts: SubjectInfo;
      readonly cases: readonly ListedCase[];
    }
  | ({ readonly kind: "unusable"; readonly code: string | undefined } & ErrorReport)
  | { readonly kind: "finished" }
  | { readonly kind: "result"; readonly outcome: Outcome }
  | ({ readonly kind: "crashed" } & ErrorReport);

interface ErrorReport {
  readonly message: string;
  /** `file:line:column` of the error, if Node reports it. */
  readonly position: string | undefined;
}

type LineSender = (line: string) => void;

export async function serveCases(
  task: CasesTask,
  sendLine: LineSender,
  requests: NodeJS.ReadableStream,
): Promise<void> {
  const send = (line: ServerLine): void => sendLine(JSON.stringify(line));
  const createCrashHandler = (label: string) => (error: unknown) => {
    const message = `${label}: ${describeError(error)}`;
    send({ kind: "crashed", message, position: findErrorPosition(error) });
    process.exit(1);
  };
  process.on("unhandledRejection", createCrashHandler("unhandled rejection"));
  process.on("uncaughtException", createCrashHandler("uncaught exception"));
  const options: ConformanceOptions = {
    fileSystem: nodeFileSystem,
    tempDir: task.tempDir,
    seed: task.seed,
    specifier: task.specifier,
    settings: task.settings,
    scratch: task.scratch === true,
    ...(task.cacheBytes !== undefined && { cacheBytes: task.cacheBytes }),
    ...task.asMeasured,
  };
  const subject = await tryLoadSubject(task, options, send);
  if (subject === undefined) process.exit(1);
  flushCompileCache(); // The process will be killed, so flush now.
  let outcome: Outcome | undefined;
  for await (const line of createInterface({ input: requests })) {
    if (outcome !== undefined) {
      send({ kind: "result", outcome });
      outcome = undefined;
      continue;
    }
    outcome = await subject.run(line);
    send({ kind: "finished" });
  }
  process.exit(0);
}

async function tryLoadSubject(
  task: CasesTask,
  options: ConformanceOptions,
  send: (line: ServerLine) => void,
): Promise<Subject | undefined> {
  try {
    const subject = await loadSubject(task.specifier, options);
    send({ kind: "loaded", facts: subject.info, cases: subject.cases });
    return subject;
  } catch (error) {
    const position = findErrorPosition(error instanceof Error ? error.cause : undefined);
    const message = getErrorMessage(error);
    send({ kind: "unusable", code: getEngineErrorCode(error), message, position });
    return undefined;
  }
}
