// The top of the cluster's page: the health of the cluster, its totals, and where views differ.

import { formatBytes, formatCount, formatNames } from "../../../reports/format.ts";
import { html, type Markup } from "../../../reports/page/html/markup.ts";
import { listFaults } from "../../stores/cluster/node-faults.ts";
import {
  type ClusterTotals,
  type ClusterView,
  HISTORY_MS,
  type NodeView,
  SAMPLE_GAP_MS_MAX,
  sumKnown,
} from "./view.ts";

/** Returns `n1 is` or `n1 and n2 are`. */
export function conjugate(ids: readonly string[], singular: string, plural: string): string {
  return `${formatNames(ids)} ${ids.length === 1 ? singular : plural}`;
}

export function listNodeIds({ nodes }: ClusterView, test: (node: NodeView) => boolean): string[] {
  return nodes.filter(test).map(({ id }) => id);
}

export function describeHealth(view: ClusterView): string {
  const faults = listFaults(view.statuses).map(({ summary }) => summary);
  return describeLiveness(view) + (faults.length > 0 ? `, but ${formatNames(faults)}` : "");
}

function describeLiveness(view: ClusterView): string {
  const { length } = view.nodes;
  const list = (state: string) => listNodeIds(view, (node) => node.state === state);
  const up = list("up").length;
  if (up === length) return length === 1 ? "The only node is up" : `All ${length} nodes are up`;
  const phrases = { down: "down", silent: "not responding", unknown: "in an unknown state" };
  const others = Object.entries(phrases)
    .filter(([state]) => list(state).length > 0)
    .map(([state, phrase]) => `${conjugate(list(state), "is", "are")} ${phrase}`);
  if (up === 0) return others.join("; ");
  return `${up} of ${length} nodes ${up === 1 ? "is" : "are"} up: ${others.join("; ")}`;
}

export function renderSummary(view: ClusterView): Markup {
  const { ownership, statuses, history, viewer, problem } = view;
  const { requestsPerSecond, pendingHints } = history.at(-1)!;
  const describeScope = (text: string, isMissing: (node: NodeView) => boolean): string => {
    const missing = listNodeIds(view, isMissing);
    if (viewer !== undefined) return `on ${viewer} only`;
    if (missing.length === view.nodes.length) return "unknown";
    return missing.length === 0 ? text : `without ${formatNames(missing)}`;
  };
  const lacksStatus = (node: NodeView) => node.status === undefined;
  const lacksRate = (node: NodeView) => node.requestsPerSecond === undefined;
  const tile = (id: string, name: string, value: string, note: string, trend?: Markup) =>
    html`<div><dt>${name}</dt>
<dd><b id="${id}">${value}</b><small>${note}</small>${trend}</dd></div>`;
  const tiles = [
    tile(
      "requests",
      "Requests per second",
      formatCount(requestsPerSecond),
      describeScope("from clients", lacksRate),
      renderTrend(history, "requestsPerSecond"),
    ),
    tile(
      "pending-hints",
      "Pending hints",
      formatCount(pendingHints),
      describeScope("on all nodes", lacksStatus),
      renderTrend(history, "pendingHints"),
    ),
    tile(
      "stored",
      "Stored",
      formatBytes(sumKnown(statuses.map(({ storedBytes }) => storedBytes))),
      describeScope("with all replicas", lacksStatus),
    ),
    tile(
      "step",
      "Ring",
      ownership.step === "stable" ? "stable" : "changing",
      `version ${ownership.ring.epoch}, ownership epoch ${ownership.epoch}`,
    ),
  ];
  const isHealthy =
    view.nodes.every(({ state }) => state === "up") && listFaults(statuses).length === 0;
  const dot = html`<span class="dot ${isHealthy ? "up" : "down"}"></span>`;
  return html`<p class="answer">${dot}${describeHealth(view)}</p>
${problem && html`<p class="notice">${problem}</p>`}
<dl class="tiles">${tiles}</dl>${renderViews(view)}`;
}

/** Draws the last two minutes. The line has gaps where the value is unknown. */
function renderTrend(history: readonly ClusterTotals[], name: keyof ClusterTotals): Markup {
  const max = Math.max(1, ...history.map((totals) => totals[name] ?? 0));
  const steps = history.map(({ atMs, [name]: value }, i) => {
    if (value === undefined) return "";
    const before = history[i - 1];
    const isJoined = before?.[name] !== undefined && atMs - before.atMs <= SAMPLE_GAP_MS_MAX;
    const x = 100 - (100 * (history.at(-1)!.atMs - atMs)) / HISTORY_MS;
    return `${isJoined ? "L" : "M"}${x.toFixed(1)} ${(100 - (100 * value) / max).toFixed(0)}`;
  });
  return html`<svg class="trend" viewBox="0 0 100 100" preserveAspectRatio="none" role="img"
 aria-label="The last two minutes"><path d="${steps}"/></svg>`;
}

function renderViews(view: ClusterView): Markup {
  const { statuses, viewer } = view;
  const differences = listDifferences(view).map((text) => html`<li>${text}</li>`);
  if (differences.length > 0) {
    return html`<div class="notice" id="views"><b>The views differ</b>
<ul>${differences}</ul></div>`;
  }
  let text = `The ${statuses.length} nodes that respond agree on who is up, and on the ring.`;
  if (statuses.length < 2) text = "Fewer than two nodes report, so no views are compared.";
  if (viewer !== undefined) text = `This is the view of ${viewer}; other nodes may disagree.`;
  return html`<p class="legend-text" id="views">${text}</p>`;
}

function listDifferences({ nodes, statuses }: ClusterView): string[] {
  const onMembers = nodes.flatMap(({ id, state }) => {
    const opinions = statuses.flatMap(({ node, members, joining, unreached }) => {
      const member = [...members, ...joining].find((each) => each.id === id);
      return member && node !== id ? { node, ...member, isCut: unreached.includes(id) } : [];
    });
    const list = (test: (opinion: (typeof opinions)[number]) => boolean) =>
      opinions.filter(test).map(({ node }) => node);
    const up = list(({ isUp }) => isUp);
    const down = list(({ isUp }) => !isUp);
    const cut = list(({ isUp, isCut }) => isUp && isCut);
    const consider = (ids: string[]) => conjugate(ids, "considers", "consider");
    if (state === "up") {
      return [
        ...(down.length > 0 ? [`${id} is up, but ${consider(down)} it down.`] : []),
        ...(cut.length > 0 ? [`${conjugate(cut, "has", "have")} no connection to ${id}.`] : []),
      ];
    }
    if (up.length === 0 || (state === "unknown" && down.length === 0)) return [];
    const others = down.length > 0 ? `${consider(down)} ${id} down` : `${id} does not respond`;
    return `${others}, but ${consider(up)} it up.`;
  });
  const epochs = [...Map.groupBy(statuses, ({ epoch }) => epoch)].map(([epoch, group]) => {
    return `${epoch} on ${formatNames(group.map(({ node }) => node))}`;
  });
  const onEpochs = epochs.length > 1 ? [`The ownership epoch is ${epochs.join("; ")}.`] : [];
  return [...onMembers, ...onEpochs];
}
