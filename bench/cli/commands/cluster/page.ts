// The page of `cluster up`. It asks every node, and reads the ring from the cluster's folder, so it
// depends on no single node.

import { ClusterError } from "../../../../cluster/errors.ts";
import { listRingNodes, type Ownership } from "../../../../cluster/ownership/ownership.ts";
import { nodeConfigSchema } from "../../../../cluster/server/node-config.ts";
import { type LoopbackServer, serveOnLoopback } from "../../../../cluster/server/routes.ts";
import { findClusterAccess } from "../../../live/cluster/key.ts";
import { NodeProbe } from "../../../live/cluster/node-probe.ts";
import { createPageRoutes } from "../../../live/cluster/page.ts";
import type { ClusterSample, NodeReport } from "../../../live/cluster/view.ts";
import { sleep } from "../../../measure/time/timer.ts";
import { TOKEN_VARIABLE } from "../../../spec/address-fields.ts";
import {
  findNodePid,
  readNodeList,
  readSharedSettings,
} from "../../../stores/cluster/process-cluster.ts";
import type { CliContext } from "../../context.ts";
import { readNewestOwnership } from "./folder.ts";
import { readPageRecord, writePageRecord } from "./page-file.ts";

/** A slower node does not delay the page: its reply appears in the next sample. */
const REPLY_WAIT_MS = 400;

/**
 * Listens on the port of the last start, or else on one that the system chooses. So call it once
 * the nodes have bound theirs; nodes that are added later skip ports in use. Warns and returns
 * undefined if it cannot listen.
 */
export async function openClusterPage(
  context: CliContext,
  dir: string,
): Promise<LoopbackServer | undefined> {
  const settings = readSharedSettings(dir);
  const keyspaces = nodeConfigSchema.shape.keyspaces.catch([]).parse(settings.keyspaces);
  const sampler = new FolderSampler(context, dir, keyspaces);
  // The nodes inherit this variable, which overrides their files.
  const { RINGBENCH_NODE_TOKENS: tokens } = process.env;
  const access = findClusterAccess({ ...settings, ...(tokens && { tokens }) });
  const routes = createPageRoutes(context, access, () => sampler.sample());
  try {
    const server = await serveOnLoopback(routes, readPageRecord(dir).port).catch(() => {
      return serveOnLoopback(routes);
    });
    const port = Number(new URL(server.url).port);
    writePageRecord(dir, { port, pid: process.pid });
    const close = (): void => {
      writePageRecord(dir, { port });
      server.close();
      sampler.close();
    };
    return { url: server.url, close };
  } catch (error) {
    context.warn(`the cluster runs without its page: ${(error as Error).message}`);
    return undefined;
  }
}

class FolderSampler {
  readonly #context: CliContext;
  readonly #dir: string;
  readonly #keyspaces: ClusterSample["keyspaces"];
  readonly #probes = new Map<string, { readonly address: string; readonly probe: NodeProbe }>();
  #ownership: Ownership | undefined;
  #isClosed = false;

  constructor(context: CliContext, dir: string, keyspaces: ClusterSample["keyspaces"]) {
    this.#context = context;
    this.#dir = dir;
    this.#keyspaces = keyspaces;
  }

  async sample(): Promise<ClusterSample> {
    await this.#refreshProbes();
    // The files are read again only if the nodes report a newer epoch, or none at all.
    const epochs = this.#listStatuses().map(({ epoch }) => epoch);
    const known = this.#ownership;
    const isCurrent = known && epochs.length > 0 && Math.max(...epochs) <= known.epoch;
    const ownership = (isCurrent ? known : readNewestOwnership(this.#dir)) ?? known;
    if (ownership === undefined) {
      throw new ClusterError("CLUSTER_UNAVAILABLE", `no node in ${this.#dir} has a ring yet`);
    }
    this.#ownership = ownership;
    this.#updateProbes(ownership);
    await this.#refreshProbes(({ result }) => !result.reply && !result.error);
    const reports = new Map([...this.#probes.keys()].map((id) => [id, this.#report(id)]));
    const refusal = this.#listProbes().find(({ result }) => isRefusal(result.error))?.result.error;
    const problem =
      refusal &&
      `The status cannot be read (${refusal.message}). If the nodes have tokens, start ` +
        `\`cluster up\` with a token of the role read in ${TOKEN_VARIABLE}.`;
    return { ownership, keyspaces: this.#keyspaces, reports, problem };
  }

  close(): void {
    this.#isClosed = true;
    for (const probe of this.#listProbes()) probe.close();
  }

  #listProbes(): NodeProbe[] {
    return [...this.#probes.values()].map(({ probe }) => probe);
  }

  #listStatuses() {
    return this.#listProbes().flatMap(({ result }) => result.reply?.status ?? []);
  }

  async #refreshProbes(isDue = (_: NodeProbe) => true): Promise<void> {
    if (this.#isClosed) return;
    const replied = new AbortController();
    const due = this.#listProbes().filter(isDue);
    void Promise.all(due.map((probe) => probe.refresh())).then(() => replied.abort());
    await sleep(this.#context.timer, REPLY_WAIT_MS * 1e6, replied.signal);
  }

  /** A member that was started by hand is not in the folder, but the others know its address. */
  #updateProbes(ownership: Ownership): void {
    const members = listRingNodes(ownership);
    const reported = this.#listStatuses().flatMap((each) => [...each.members, ...each.joining]);
    const known = [...readNodeList(this.#dir), ...reported].filter(({ address }) => address !== "");
    for (const id of new Set([...members, ...this.#probes.keys()])) {
      const old = this.#probes.get(id);
      const { address } = known.find((node) => node.id === id) ?? old ?? {};
      if (members.includes(id) && address === old?.address) continue;
      old?.probe.close();
      this.#probes.delete(id);
      if (!members.includes(id) || address === undefined) continue;
      const target = `${ownership.cluster}@${address}`;
      const probe = new NodeProbe(target, process.env[TOKEN_VARIABLE], this.#context.clock);
      this.#probes.set(id, { address, probe });
    }
  }

  #report(id: string): NodeReport {
    const { address, probe } = this.#probes.get(id)!;
    const { reply, error } = probe.result;
    if (reply?.status.node === id) return { state: "up", address, reply };
    const isLocal = readNodeList(this.#dir).some((node) => node.id === id);
    if (isLocal && findNodePid(this.#dir, id) === undefined) return { state: "down", address };
    return { state: error === undefined || isRefusal(error) ? "unknown" : "silent", address };
  }
}

function isRefusal(error: ClusterError | undefined): boolean {
  return error !== undefined && error.code !== "CLUSTER_UNAVAILABLE";
}
