// Starts clusters of node processes with `cluster up`. The command itself runs inside the test
// process, which saves one process start per cluster.

import { isCluster } from "../../bench/stores/cluster/process-cluster.ts";
import type { Exit } from "../../bench/system/usage.ts";
import { type CliOutcome, type CliOutput, cli, runCliWithListener } from "../bench/cli/run-cli.ts";
import { type PortRange, reservePortRange } from "./free-port.ts";

interface StartedNode {
  readonly id: string;
  readonly address: string;
  readonly pid: number;
}

export interface ProcessCluster {
  /** The command's exit code, or undefined while the cluster is running. */
  readonly exit: Exit | undefined;
  readonly err: string;
  readonly nodes: readonly StartedNode[];
  /** The address of the cluster's page. */
  readonly page: string | undefined;
  /** The value of RINGBENCH_CLUSTER that the command prints for clients. */
  readonly address: string;
  /** Resolves when the `cluster up` command, which supervises the nodes, exits. */
  readonly ended: Promise<CliOutcome>;
}

/** The running `cluster up` commands, by cluster folder. */
const running = new Map<string, Promise<CliOutcome>>();

const reserved: PortRange[] = [];

/** Returns the first port of a range that stays reserved until `stopAllClusters`. */
export async function reserveClusterPorts(): Promise<number> {
  const range = await reservePortRange();
  reserved.push(range);
  return range.first;
}

/**
 * Resolves when all nodes are serving, or when the command has exited.
 *
 * A new cluster gets reserved ports, unless `--port` is given. A cluster restarts only on the ports
 * that it had, and while it is stopped, any test that runs in parallel could take the default ones.
 */
export async function clusterUp(dir: string, ...args: string[]): Promise<ProcessCluster> {
  const hasPorts = isCluster(dir) || args.includes("--port");
  const port = hasPorts ? [] : ["--port", String(await reserveClusterPorts())];
  return clusterUpUnreserved(dir, ...args, ...port);
}

/** Like `clusterUp`, but leaves the choice of ports to the command, so a restart may fail. */
export async function clusterUpUnreserved(dir: string, ...args: string[]): Promise<ProcessCluster> {
  const engine = isCluster(dir) ? [] : ["--engine", "memory"];
  const argv = ["cluster", "up", ...engine, "--dir", dir, ...args, "--json"];
  const ready = Promise.withResolvers<CliOutput>();
  const ended = runCliWithListener((output) => {
    if (output.out !== "") ready.resolve(output);
  }, argv);
  const first: CliOutput | CliOutcome = await Promise.race([ready.promise, ended]);
  const { out, err } = first;
  const exit = "exit" in first ? first.exit : undefined;
  if (exit === undefined) running.set(dir, ended);
  return {
    exit,
    err,
    ended,
    nodes: out === "" ? [] : JSON.parse(out).nodes,
    page: out === "" ? undefined : JSON.parse(out).page,
    address: /^export RINGBENCH_CLUSTER=(\S+)$/m.exec(err)?.[1] ?? "",
  };
}

/** Resolves when the nodes and the command that supervises them have exited. */
export async function clusterDown(dir: string): Promise<CliOutcome> {
  const result = await cli("cluster", "down", "--dir", dir);
  const ended = running.get(dir);
  running.delete(dir);
  await ended;
  return result;
}

/** Stops every cluster that `clusterUp` started and that is still running, and frees its ports. */
export async function stopAllClusters(): Promise<void> {
  await Promise.all([...running.keys()].map(clusterDown));
  await Promise.all(reserved.splice(0).map(({ release }) => release()));
}
