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
import { errorPosition } from "../error-position.ts";
import { nodeFileSystem } from "../storage/machine.ts";
import type { ConformanceOptions } from "./case.ts";
import { describeError, engineErrorCode } from "./expect.ts";
import type { CasesTask } from "./process.ts";
import { type ListedCase, loadSubject, type Subject, type SubjectFacts } from "./subject.ts";
import type { Outcome } from "./suite.ts";

export type ServerLine =
  | {
      readonly kind: "loaded";
      readonly facts: SubjectFacts;
      readonly cases: readonly ListedCase[];
    }
  | ({ readonly kind: "unusable"; readonly code: string | undefined } & Complaint)
  | { readonly kind: "finished" }
  | { readonly kind: "result"; readonly outcome: Outcome }
  | ({ readonly kind: "crashed" } & Complaint);

interface Complaint {
  readonly message: string;
  /** `file:line:column` of the error, if Node reports it. */
  readonly position: string | undefined;
}

type Speak = (line: string) => void;

export async function serveCases(
  task: CasesTask,
  say: Speak,
  questions: NodeJS.ReadableStream,
): Promise<void> {
  const tell = (line: ServerLine): void => say(JSON.stringify(line));
  const crash = (what: string) => (error: unknown) => {
    const message = `${what}: ${describeError(error)}`;
    tell({ kind: "crashed", message, position: errorPosition(error) });
    process.exit(1);
  };
  process.on("unhandledRejection", crash("unhandled rejection"));
  process.on("uncaughtException", crash("uncaught exception"));
  const options: ConformanceOptions = {
    fileSystem: nodeFileSystem,
    tempDir: task.tempDir,
    seed: task.seed,
    specifier: task.specifier,
  };
  const subject = await usableSubject(task, options, tell);
  if (subject === undefined) process.exit(1);
  flushCompileCache(); // The process will be killed, so flush now.
  let outcome: Outcome | undefined;
  for await (const line of createInterface({ input: questions })) {
    if (outcome !== undefined) {
      tell({ kind: "result", outcome });
      outcome = undefined;
      continue;
    }
    outcome = await subject.run(line);
    tell({ kind: "finished" });
  }
  process.exit(0);
}

async function usableSubject(
  task: CasesTask,
  options: ConformanceOptions,
  tell: (line: ServerLine) => void,
): Promise<Subject | undefined> {
  try {
    const subject = await loadSubject(task.specifier, options);
    tell({ kind: "loaded", facts: subject.facts, cases: subject.cases });
    return subject;
  } catch (error) {
    const position = errorPosition(error instanceof Error ? error.cause : undefined);
    const message = describeMessage(error);
    tell({ kind: "unusable", code: engineErrorCode(error), message, position });
    return undefined;
  }
}

function describeMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
