// Runs the conformance cases for a module (the subject: an engine or a compaction policy) in a
// child process (case-server.ts), with a deadline for each case. If the module hangs, crashes or
// exits the process, the case fails, and the next case runs in a new process.

import { EngineError, type EngineErrorCode } from "../errors.ts";
import type { ServerLine } from "./case-server.ts";
import { ConformanceFailure } from "./expect.ts";
import { type CasesTask, type Child, HangFailure, launchChild } from "./process.ts";
import type { ListedCase, SubjectInfo } from "./subject.ts";
import type { Outcome } from "./suite.ts";

/**
 * The remaining cases are skipped after this many cases have hung, since the run could otherwise
 * take hours. One hang is enough for a compaction policy, because all its cases call the same
 * function on the same LSM trees.
 */
const HANGS_MAX = { engine: 3, policy: 1 };

export interface SuperviseOptions {
  /** An engine name, a path or a package name, as accepted by `loadEngine`. */
  readonly specifier: string;
  /** The engine's settings. Default: none. */
  readonly settings?: CasesTask["settings"];
  readonly scratch?: boolean;
  readonly cacheBytes?: number;
  readonly asMeasured?: CasesTask["asMeasured"];
  /** An empty folder for the data of all cases. The caller removes it. */
  readonly tempDir: string;
  readonly seed: number;
  /** The maximum duration of a case. */
  readonly deadlineMs: number;
  /** Aborts the running case; the report is then partial. */
  readonly signal: AbortSignal;
  /** Called once the module is loaded. Returns the subset of `cases` to run. */
  onLoaded(info: SubjectInfo, cases: readonly ListedCase[]): readonly ListedCase[];
  onBegin(name: string): void;
  onResult(result: SupervisedResult): void;
}

export type SupervisedResult = ListedCase & Outcome;

export interface SupervisedReport {
  readonly info: SubjectInfo;
  readonly results: readonly SupervisedResult[];
  /** Whether the run was interrupted, so that cases are missing. */
  readonly partial: boolean;
}

/** Throws EngineError (ENGINE_UNKNOWN or ENGINE_UNAVAILABLE) if the engine cannot be loaded. */
export async function superviseConformance(options: SuperviseOptions): Promise<SupervisedReport> {
  const results: SupervisedResult[] = [];
  let server: Child | undefined;
  let hangs = 0;
  const stop = () => void server?.kill();
  options.signal.addEventListener("abort", stop);
  try {
    const first = await startServer(options);
    const { info } = first;
    server = first.child;
    const hangsMax = info.policy === undefined ? HANGS_MAX.engine : HANGS_MAX.policy;
    const cases = options.onLoaded(info, first.cases);
    for (const listedCase of cases) {
      if (options.signal.aborted) break;
      options.onBegin(listedCase.name);
      let outcome: Outcome;
      try {
        if (hangs < hangsMax) {
          server ??= (await startServer(options)).child;
          outcome = await runCaseInChild(server, listedCase.name, options.deadlineMs);
        } else
          outcome = {
            outcome: "not-applicable",
            reason: "skipped because of hangs in earlier cases",
          };
      } catch (error) {
        if (!(error instanceof ConformanceFailure)) throw error;
        await server?.kill();
        server = undefined;
        if (options.signal.aborted) break;
        if (error instanceof HangFailure) hangs++;
        outcome = { outcome: "failed", message: error.message };
      }
      const result = { ...listedCase, ...outcome };
      results.push(result);
      options.onResult(result);
    }
    return { info, results, partial: results.length < cases.length };
  } finally {
    options.signal.removeEventListener("abort", stop);
    await server?.kill();
  }
}

async function startServer(
  options: SuperviseOptions,
): Promise<{ child: Child; info: SubjectInfo; cases: readonly ListedCase[] }> {
  const { specifier, tempDir, seed, deadlineMs, settings = {}, scratch = false } = options;
  const cache = options.cacheBytes !== undefined && { cacheBytes: options.cacheBytes };
  const task = { task: "cases", specifier, tempDir, seed, settings, scratch, ...cache } as const;
  const child = launchChild({ ...task, asMeasured: options.asMeasured }, tempDir);
  let line: ServerLine;
  try {
    line = parseServerLine(await child.nextLine(deadlineMs));
  } catch (cause) {
    await child.kill();
    if (!(cause instanceof ConformanceFailure)) throw cause;
    throw createUnavailableError(specifier, cause.message);
  }
  if (line.kind === "loaded") return { child, info: line.facts, cases: line.cases };
  await child.kill();
  if (!("message" in line)) throw createUnavailableError(specifier, line.kind);
  const details =
    line.position === undefined
      ? {}
      : { cause: createErrorAtPosition(line.position, line.message) };
  if (line.kind === "unusable" && line.code !== undefined) {
    throw new EngineError(line.code as EngineErrorCode, line.message, details);
  }
  throw createUnavailableError(specifier, line.message, details);
}

function createUnavailableError(
  specifier: string,
  reason: string,
  details: { cause?: Error } = {},
): EngineError {
  const message = `cannot load engine ${specifier}: ${reason}`;
  return new EngineError("ENGINE_UNAVAILABLE", message, details);
}

/** Recreates an error from the child process, with its source position as the only frame. */
function createErrorAtPosition(position: string, message: string): Error {
  return Object.assign(new Error(message), { stack: `${message}\n    at ${position}` });
}

/**
 * Runs one case in the child process. Throws ConformanceFailure if the process does not return an
 * outcome.
 */
async function runCaseInChild(server: Child, name: string, deadlineMs: number): Promise<Outcome> {
  server.send(name);
  let line = parseServerLine(await server.nextLine(deadlineMs));
  if (line.kind === "finished") {
    server.send("go on"); // The child waits for this before it sends the result.
    line = parseServerLine(await server.nextLine(deadlineMs));
  }
  if (line.kind === "result") return line.outcome;
  throw new ConformanceFailure(
    line.kind === "crashed"
      ? line.message
      : `unexpected message "${line.kind}" from the child process`,
  );
}

function parseServerLine(line: string): ServerLine {
  return JSON.parse(line) as ServerLine;
}
