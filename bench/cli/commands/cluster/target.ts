// The cluster that a subcommand operates on, selected by its folder or by addresses.

import type { Command } from "commander";
import { ClusterError } from "../../../../cluster/errors.ts";
import { AdminClient } from "../../../../cluster/transport/grpc/admin-client.ts";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { quoteShellArg } from "../../../../reports/format.ts";
import { findRunningTwin, selectRunningNodes } from "../../../stores/cluster/running-nodes.ts";
import { UsageError } from "../../../system/usage.ts";
import { readClientCredentials } from "../../../targets/credentials.ts";
import type { CliContext } from "../../context.ts";
import {
  type AddressFlags,
  addClusterAddress,
  CLUSTER_VARIABLE,
  readClusterAddresses,
} from "../../flags/cluster-address.ts";
import { listFolderAddresses, listFolderMembers } from "./folder.ts";

/** A status takes a second if a member is silent. A frozen node must not hold up a command. */
export const PROBE_TIMEOUT_MS = 5000;

export interface TargetFlags extends AddressFlags {
  readonly dir?: string;
}

export function addTargetFlags(command: Command): Command {
  const text = "the folder of a cluster on this machine, instead of --cluster";
  return addClusterAddress(command.option("--dir <dir>", text));
}

export class AdminTarget {
  readonly context: CliContext;
  readonly flags: TargetFlags;
  readonly #credentials: ReturnType<typeof readClientCredentials>;
  /** The address that responded last, which is tried first. */
  #contact: string | undefined;

  /** @throws UsageError */
  constructor(context: CliContext, flags: TargetFlags) {
    if (flags.dir !== undefined && flags.cluster !== undefined) {
      throw new UsageError("--dir and --cluster both select a cluster: use only one of them");
    }
    if ((flags.dir ?? flags.cluster ?? process.env[CLUSTER_VARIABLE]) === undefined) {
      const advice = "use the HOST:PORT of a node, or --dir with the folder of `cluster up`";
      throw new UsageError(`--cluster is missing an address: ${advice}`);
    }
    this.context = context;
    this.flags = flags;
    this.#credentials = readClientCredentials(flags);
  }

  /**
   * For a folder, lists only the members that run from it: the address of any other may belong to a
   * copy of the folder, or to its original.
   * @throws ClusterError CLUSTER_UNAVAILABLE if there is none
   */
  listAddresses(): string[] {
    const { dir } = this.flags;
    if (dir === undefined) return readClusterAddresses(this.flags);
    const running = selectRunningNodes(dir, listFolderMembers(dir));
    if (running.length > 0) return listFolderAddresses(dir, running);
    throw new ClusterError("CLUSTER_UNAVAILABLE", this.#adviseStart(dir));
  }

  /** Formats a subcommand with the flags that select this cluster, so that it can be pasted. */
  formatCommand(args: string, dir = this.flags.dir): string {
    const { cluster, tls } = this.flags;
    const flags = Object.entries(dir === undefined ? { cluster, tls } : { dir, tls }).map(
      ([name, value]) => (value === undefined ? "" : ` --${name} ${quoteShellArg(value)}`),
    );
    return `\`${this.context.program} cluster ${args}${flags.join("")}\``;
  }

  /** Runs a request on the first node that responds. It is never repeated on another node. */
  async call<T>(run: (admin: AdminClient) => Promise<T>): Promise<T> {
    return this.callNode(await this.#findContact(), run);
  }

  async callNode<T>(address: string, run: (admin: AdminClient) => Promise<T>): Promise<T> {
    const { credentials, token } = this.#credentials;
    using admin = new AdminClient(address, wallClockMs, credentials, token);
    return await run(admin);
  }

  async #findContact(): Promise<string> {
    const addresses = this.listAddresses();
    const errors: ClusterError[] = [];
    const timeoutMs = addresses.length > 1 ? PROBE_TIMEOUT_MS : undefined;
    for (const address of new Set([
      ...addresses.filter((a) => a === this.#contact),
      ...addresses,
    ])) {
      try {
        await this.callNode(address, (admin) => admin.ring(timeoutMs));
        this.#contact = address;
        return address;
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        errors.push(error);
      }
    }
    const refusal = errors.find(({ code }) => code !== "CLUSTER_UNAVAILABLE");
    const reason = errors.map(({ message }) => message).join("; ");
    throw refusal ?? new ClusterError("CLUSTER_UNAVAILABLE", reason);
  }

  /** Returns undefined unless the cluster was selected by a folder in which no member runs. */
  describeStopped(): string | undefined {
    const { dir } = this.flags;
    if (dir === undefined) return undefined;
    const isRunning = selectRunningNodes(dir, listFolderMembers(dir)).length > 0;
    return isRunning ? undefined : this.#adviseStart(dir);
  }

  #adviseStart(dir: string): string {
    const up = `${this.context.program} cluster up --dir ${quoteShellArg(dir)}`;
    const twin = findRunningTwin(dir);
    const advice =
      twin === undefined
        ? `start the cluster with \`${up}\``
        : `those at its addresses run in ${twin}, so start it on free ports with ` +
          `\`${up} --port PORT\``;
    return `no node in ${dir} is running: ${advice}`;
  }
}
