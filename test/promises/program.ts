// Starts a long-running ringbench command, such as a server, in a child process.

import { spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";

const MAIN = path.resolve("bench/cli/main.ts");

export interface Program {
  /** The first chunk that the command wrote to stdout. */
  readonly firstOutput: string;
  end(): Promise<void>;
}

export async function startProgram(cwd: string, ...args: readonly string[]): Promise<Program> {
  const child = spawn(process.execPath, [MAIN, ...args], {
    cwd,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const ended = once(child, "exit");
  const first = await Promise.race([once(child.stdout, "data"), ended]);
  if (child.exitCode !== null) throw new Error(`${args.join(" ")}: exit ${child.exitCode}`);
  return {
    firstOutput: String(first[0]),
    end: async () => {
      child.kill("SIGINT");
      await ended;
    },
  };
}
