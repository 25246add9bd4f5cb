// Starts clusters of node processes with `cluster up`. The command itself runs inside the test
// process, which saves one process start per cluster.

import type { Exit } from "../../bench/system/usage.ts";
import { cli, type Ended, heardCli, type Said } from "../bench/cli/run-cli.ts";

interface StartedNode {
  readonly id: string;
  readonly address: string;
  readonly pid: number;
}

export interface Up {
  /** The command's exit code, or undefined while the cluster is running. */
  readonly exit: Exit | undefined;
  readonly err: string;
  readonly nodes: readonly StartedNode[];
  /** The value of RINGBENCH_CLUSTER that the command prints for clients. */
  readonly address: string;
  /** Resolves when the `cluster up` command, which supervises the nodes, exits. */
  readonly ended: Promise<Ended>;
}

/** The running `cluster up` commands, by cluster folder. */
const running = new Map<string, Promise<Ended>>();

/** Resolves when all nodes are serving, or when the command has exited. */
export async function up(dir: string, ...words: string[]): Promise<Up> {
  const argv = ["cluster", "up", "--engine", "memory", "--dir", dir, ...words, "--json"];
  const serves = Promise.withResolvers<Said>();
  const ended = heardCli((said) => {
    if (said.out !== "") serves.resolve(said);
  }, argv);
  const first: Said | Ended = await Promise.race([serves.promise, ended]);
  const { out, err } = first;
  const exit = "exit" in first ? first.exit : undefined;
  if (exit === undefined) running.set(dir, ended);
  return {
    exit,
    err,
    ended,
    nodes: out === "" ? [] : JSON.parse(out).nodes,
    address: /^export RINGBENCH_CLUSTER=(\S+)$/m.exec(err)?.[1] ?? "",
  };
}

/** Resolves when the nodes and the command that supervises them have exited. */
export async function down(dir: string): Promise<Ended> {
  const asked = await cli("cluster", "down", "--dir", dir);
  const ended = running.get(dir);
  running.delete(dir);
  await ended;
  return asked;
}

/** Stops every cluster that `up` started and that is still running. */
export async function allDown(): Promise<void> {
  await Promise.all([...running.keys()].map(down));
}
