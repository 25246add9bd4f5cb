// Clusters whose nodes are processes, as `cluster up` starts them. The command itself runs in the
// process of the tests, which saves the start of another one for each cluster.

import type { Exit } from "../../bench/system/usage.ts";
import { cli, type Ended, heardCli, type Said } from "../bench/cli/run-cli.ts";

interface StartedNode {
  readonly id: string;
  readonly address: string;
  readonly pid: number;
}

export interface Up {
  /** Undefined while it serves. */
  readonly exit: Exit | undefined;
  readonly err: string;
  readonly nodes: readonly StartedNode[];
  /** What it says that clients are to be told. */
  readonly address: string;
  /** With the command that watches the nodes. */
  readonly ended: Promise<Ended>;
}

/** Folders of clusters that run. */
const running = new Map<string, Promise<Ended>>();

/** Resolves when all nodes serve, or when the command has ended. */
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

/** Resolves when the nodes have ended, and the command that watches them. */
export async function down(dir: string): Promise<Ended> {
  const asked = await cli("cluster", "down", "--dir", dir);
  const ended = running.get(dir);
  running.delete(dir);
  await ended;
  return asked;
}

/** Ends all that `up` has started and that still run. */
export async function allDown(): Promise<void> {
  await Promise.all([...running.keys()].map(down));
}
