// The routes of the cluster's page, which `cluster up` and the `http` setting of a node serve.
//
// Invariants:
//  I1. The cluster is sampled only for a request, and once per interval for any number of pages.
//  I2. The ring is drawn and sent only when it, or the state of a node, has changed.

import { createHash } from "node:crypto";
import { type Routes, requireLoopbackHost } from "../../../cluster/server/routes.ts";
import { html, type Markup } from "../../../reports/page/html/markup.ts";
import type { RealRuntimeDeps } from "../../stores/cluster/real-runtime.ts";
import { renderClusterDocument } from "./document.ts";
import { type ClusterAccess, renderKeyLookup } from "./key.ts";
import { renderRing } from "./ring.ts";
import { describeHealth, renderSummary } from "./summary.ts";
import {
  renderChange,
  renderHints,
  renderNodes,
  renderRepairNotice,
  renderRepairs,
} from "./tables.ts";
import { type ClusterSample, type ClusterView, ViewBuilder } from "./view.ts";

/** It is slightly less than a page's interval, so that a single page always gets a new sample. */
const SAMPLE_INTERVAL_MS = 1950;
/** Up to this rate, any request or repair repeats a lookup. Above it, that costs throughput. */
const BUSY_REQUESTS_PER_SECOND = 100;

export function createPageRoutes(
  deps: RealRuntimeDeps,
  access: ClusterAccess,
  sample: () => Promise<ClusterSample>,
): Routes {
  const builder = new ViewBuilder();
  const nowMs = () => deps.clock.now() / 1e6;
  let latest: { readonly view: Promise<ClusterView>; readonly atMs: number } | undefined;
  const getView = (): Promise<ClusterView> => {
    if (latest === undefined || nowMs() - latest.atMs >= SAMPLE_INTERVAL_MS) {
      latest = { atMs: nowMs(), view: sample().then((each) => builder.build(each, nowMs())) };
    }
    return latest.view;
  };
  let document: string | undefined;
  return {
    "/": () => [
      "text/html; charset=utf-8",
      (document ??= renderClusterDocument(access === "token")),
    ],
    "/view.json": async (query) => ["application/json", formatUpdate(await getView(), query)],
    ...requireLoopbackHost({
      "/key.json": async (query, { headers }) => {
        const view = await getView();
        const keyspace = findKeyspace(view, query);
        if ((query.get("keyspace") || keyspace.name) !== keyspace.name) {
          const names = view.keyspaces.map(({ name }) => name).join(", ");
          return ["text/plain", `unknown keyspace; use one of ${names}\n`, 404];
        }
        const token = headers.authorization?.replace(/^Bearer /, "");
        const request = { key: query.get("key") ?? "", keyspace, token };
        const parts = await renderKeyLookup(deps, access, view, request);
        return ["application/json", JSON.stringify(toTexts(parts))];
      },
    }),
  };
}

function findKeyspace({ keyspaces }: ClusterView, query: URLSearchParams) {
  return keyspaces.find(({ name }) => name === query.get("keyspace")) ?? keyspaces[0]!;
}

function toTexts(parts: Readonly<Record<string, Markup>>): Record<string, string> {
  return Object.fromEntries(Object.entries(parts).map(([id, { text }]) => [id, text]));
}

/** Returns the `PageUpdate` of reports/page/client/cluster.ts. */
function formatUpdate(view: ClusterView, query: URLSearchParams): string {
  const { ownership, nodes, viewer } = view;
  const keyspace = findKeyspace(view, query);
  const drawn = [ownership.cluster, ownership.epoch, keyspace, nodes.map(({ state }) => state)];
  const ring = createHash("sha256").update(JSON.stringify(drawn)).digest("hex").slice(0, 16);
  const options = view.keyspaces.map(({ name }) => {
    return html`<option${name === keyspace.name ? " selected" : ""}>${name}</option>`;
  });
  const parts = toTexts({
    source: html`${ownership.cluster}, as ${viewer ? `${viewer} sees` : "its nodes report"} it`,
    summary: html`${renderSummary(view)}${renderChange(view)}${renderRepairNotice(view)}`,
    nodes: renderNodes(view),
    hints: renderHints(view),
    repairs: renderRepairs(view),
    ...(query.get("ring") !== ring && {
      ring: renderRing(view, keyspace.replicas),
      keyspace: html`${options}`,
    }),
  });
  return JSON.stringify({ title: describeHealth(view), parts, ring, phase: identifyPhase(view) });
}

/** A page looks up its key again when this text changes. */
function identifyPhase({ statuses, history }: ClusterView): string {
  const rate = history.at(-1)!.requestsPerSecond;
  const isBusy = rate === undefined || rate > BUSY_REQUESTS_PER_SECOND;
  const phases = statuses.map(({ pendingHints, lacking, activity }) => {
    const counts = isBusy ? [] : [activity?.clientRequests, activity?.antiEntropyRepairs];
    return [pendingHints > 0, lacking, counts];
  });
  return phases.join();
}
