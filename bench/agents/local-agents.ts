// Runs agents as local processes, to send load to a cluster from several cores.

import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { waitForFirstLine } from "../stores/cluster/process-cluster.ts";
import { createChildEnvironment } from "../system/process/child-environment.ts";
import { killOnExit } from "../system/process/reaper.ts";
import type { OnOutput } from "../system/usage.ts";
import { Agents } from "./agents.ts";

const COMMAND = fileURLToPath(new URL("../cli/agent-main.ts", import.meta.url));

/**
 * Starts the agents and connects to them; `close` stops them.
 *
 * @param tls the certificate files with which the agents connect to the cluster, in the format of
 *        `--tls`
 */
export async function startLocalAgents(
  count: number,
  tls: string | undefined,
  onOutput: OnOutput | undefined,
): Promise<{ readonly agents: Agents; readonly close: () => void }> {
  const args = [COMMAND, "agent", "--listen", "127.0.0.1:0", "--json", "--until-eof"];
  if (tls !== undefined) args.push("--cluster-tls", tls);
  using started = new DisposableStack();
  const children = Array.from({ length: count }, () => {
    const child = spawn(process.execPath, args, { env: createChildEnvironment() });
    killOnExit(child, "process");
    started.defer(() => void child.kill());
    child.stderr.setEncoding("utf8").on("data", (text: string) => onOutput?.("stderr", text));
    return child;
  });
  const lines = await Promise.all(children.map((child) => waitForFirstLine(child.stdout, child)));
  const agents = await Agents.connect(lines.map((line) => JSON.parse(line).address));
  started.defer(() => agents.close());
  const running = started.move();
  return { agents, close: () => running.dispose() };
}
