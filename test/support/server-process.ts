// Starts database servers for tests, each on its own port.

import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { isPortOpen } from "./free-port.ts";
import { pause } from "./pause.ts";

/** A non-root user, for servers that refuse to run as root. */
type ServerUser = Pick<SpawnOptions, "uid" | "gid">;

const running = new Set<ChildProcess>();

/**
 * Resolves when the port accepts connections. Rejects with the program's output if it exits first.
 * The test file must call `afterAll(stopServers)` while it declares its tests, because Vitest
 * ignores hooks that are registered later.
 */
export async function startServer(
  program: string,
  args: readonly string[],
  port: number,
  user: ServerUser = {},
): Promise<ChildProcess> {
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"], ...user });
  running.add(child);
  child.once("exit", () => running.delete(child));
  let printed = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (bytes) => {
      printed += bytes;
    });
  }
  while (!(await isPortOpen(port))) {
    if (child.exitCode !== null) throw new Error(`${program} exited: ${printed}`);
    await pause();
  }
  return child;
}

/** Stops all servers with SIGINT, so that they can clean up their shared memory. */
export async function stopServers(): Promise<void> {
  const ends = [...running].map(async (child) => {
    const end = once(child, "exit");
    child.kill("SIGINT");
    await end;
  });
  await Promise.all(ends);
}
