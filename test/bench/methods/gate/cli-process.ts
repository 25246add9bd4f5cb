// Runs the commands of a test file in one child process.
//
// A gate starts dozens of processes. Each start copies the page tables of its parent, and so
// takes several times as long in a test process, which grows with every file that it runs.

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { afterAll, beforeAll } from "vitest";
import { createChildEnvironment } from "../../../../bench/system/process/child-environment.ts";
import type { CliOutcome } from "../../cli/run-cli.ts";

export interface CliRequest {
  readonly argv: readonly string[];
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

export type CliResponse = { readonly outcome: CliOutcome } | { readonly error: unknown };

let child: ChildProcess;
let exited: Promise<unknown>;

/** Provides `cliInChild` to the tests of the calling file. */
export function useCliProcess(): void {
  beforeAll(() => {
    const main = new URL("./cli-process-main.ts", import.meta.url);
    // This environment turns on huge pages, which keep the page tables small.
    child = fork(main, { env: createChildEnvironment(), execArgv: [], serialization: "advanced" });
    exited = once(child, "exit");
  });
  afterAll(async () => {
    child.kill("SIGKILL");
    await exited;
  });
}

/** Behaves like `cli`, with the current directory and variables. Calls must not overlap. */
export async function cliInChild(...argv: string[]): Promise<CliOutcome> {
  child.send({ argv, cwd: process.cwd(), env: { ...process.env } } satisfies CliRequest);
  const response = await Promise.race([
    once(child, "message").then(([message]) => message as CliResponse),
    exited.then(() => ({ error: new Error("the process of the commands has exited") })),
  ]);
  if ("error" in response) throw response.error;
  return response.outcome;
}
