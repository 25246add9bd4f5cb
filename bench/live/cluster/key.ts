// Looks up a key for the cluster's page: its place on the ring, and its replicas without values.
//
// Invariants:
//  I1. A lookup is a client with the visitor's token and no other credentials.
//  I2. The nodes send no values, so no response can contain one.

import { ClusterError } from "../../../cluster/errors.ts";
import { inspectKey } from "../../../cluster/inspection/inspect-key.ts";
import {
  CLOCK_TITLES,
  formatRole,
  type KeyReport,
} from "../../../cluster/inspection/key-report.ts";
import { positionOf, RING_POSITIONS } from "../../../cluster/ring/position.ts";
import { PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import type { NodeConfig } from "../../../cluster/server/node-config.ts";
import { ABSENT, formatPercent } from "../../../reports/format.ts";
import { html, type Markup } from "../../../reports/page/html/markup.ts";
import { renderTable } from "../../../reports/page/html/table.ts";
import { toSingleLine } from "../../../reports/text/layout/plain-text.ts";
import { createClientRuntime, type RealRuntimeDeps } from "../../stores/cluster/real-runtime.ts";
import { renderKeyMark } from "./ring.ts";
import type { ClusterView } from "./view.ts";

/** The credentials that a client needs in order to read from the cluster. */
export type ClusterAccess = "open" | "token" | "certificate";

interface KeyRequest {
  readonly key: string;
  readonly keyspace: ClusterView["keyspaces"][number];
  /** The visitor's token. */
  readonly token: string | undefined;
}

/** Lookups may overlap, and each client of a node needs its own name. */
let lookupCount = 0;

export function findClusterAccess({
  tls,
  tokens,
}: Pick<NodeConfig, "tls" | "tokens">): ClusterAccess {
  if (tls !== undefined) return "certificate";
  return tokens === undefined ? "open" : "token";
}

/** Returns the mark on the ring, and the table of replicas or the reason why there is none. */
export async function renderKeyLookup(
  deps: RealRuntimeDeps,
  access: ClusterAccess,
  view: ClusterView,
  { key, keyspace, token }: KeyRequest,
): Promise<{ readonly mark: Markup; readonly replicas: Markup }> {
  const explain = (text: string) => ({ mark: html``, replicas: html`<p>${text}</p>` });
  if (access === "certificate") {
    const advice = "Use `ringbench get KEY --replicas --tls CA,CERT,KEY`.";
    return explain(`Lookups are disabled, because they need your client certificate. ${advice}`);
  }
  const tokenAdvice = "To look up a key, enter a token that may read it.";
  if (access === "token" && token === undefined) return explain(tokenAdvice);
  const { cluster, ring } = view.ownership;
  const addresses = view.nodes.flatMap(({ address }) => (address ? `${cluster}@${address}` : []));
  const runtime = createClientRuntime(`page-${process.pid}-${++lookupCount}`, deps);
  try {
    const report = await inspectKey(runtime, {
      addresses,
      key,
      keyspace: keyspace.name,
      omitsValues: true,
      ...(token && { token }),
    });
    const nodes = report.replicas.map(({ node }) => node);
    const mark = renderKeyMark(view, report.position * RING_POSITIONS, nodes);
    return { mark, replicas: renderReport(report) };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    const isRefused = access === "token" && error.code === "CLUSTER_REFUSED";
    if (isRefused) return explain(`The nodes refuse this token. ${tokenAdvice}`);
    if (access === "token" || error.code !== "CLUSTER_UNAVAILABLE") return explain(error.message);
    const position = positionOf(Buffer.from(key));
    const { nodes } = new PreferenceLists(ring, keyspace.replicas).of(position);
    const { replicas } = explain(`No node responds. The replicas are ${nodes.join(", ")}.`);
    return { mark: renderKeyMark(view, position, nodes), replicas };
  }
}

function renderReport(report: KeyReport): Markup {
  const rows = [...report.replicas, ...report.standIns].map((replica) => {
    const { node, dataCentre, state, clock, versions } = replica;
    const clocks = versions.map((each) => {
      return html`<span>${each.clock}${each.isTombstone ? " (deleted)" : ""}</span> `;
    });
    const none = report.notCompared.includes(node) ? ABSENT : "(none)";
    const cells = [
      node,
      dataCentre,
      formatRole(replica),
      { text: html`<span class="dot ${state}"></span>${state}`, class: "t state" },
      { text: clock || none, class: "t list" },
      { text: clocks.length > 0 ? html`${clocks}` : none, class: "t list" },
    ];
    return { "data-node": node, cells };
  });
  const head = ["node", "data centre", "role", "state", ...CLOCK_TITLES[report.conflicts]];
  return html`<p><code>${toSingleLine(report.key)}</code> is at ${formatPercent(report.position)}
of the ring.</p>${renderTable({ label: "Replicas", head, rows, textColumns: [...head.keys()] })}
<ul class="notes">${report.notes.map((note) => html`<li>${note}</li>`)}</ul>`;
}
