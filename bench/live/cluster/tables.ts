// The tables of the cluster's page: nodes, hints, repairs and the ring change.

import { formatBytes, formatCount, formatNames } from "../../../reports/format.ts";
import { html, type Markup, renderNote } from "../../../reports/page/html/markup.ts";
import { renderTable } from "../../../reports/page/html/table.ts";
import { listFaults } from "../../stores/cluster/node-faults.ts";
import { findCentreSlot } from "./ring.ts";
import { conjugate, listNodeIds } from "./summary.ts";
import { type ClusterView, findMemberActivity, type NodeView, sumKnown } from "./view.ts";

const STATE_NAMES = { up: "up", down: "down", silent: "not responding", unknown: "unknown" };
const REGULAR_COMPARISONS_MAX = 4;

export function renderNodes(view: ClusterView): Markup {
  const rows = view.nodes.map((node) => {
    const { id, dc, rack, address, state, move, status, requestsPerSecond } = node;
    const detections = view.statuses.flatMap((each) => findMemberActivity(each, id) ?? []);
    const downMs = Math.max(...detections.map((each) => (each.isUp ? -1 : each.unchangedMs)));
    const since = state !== "up" && downMs >= 0 ? `detected ${formatAge(downMs)} ago` : undefined;
    const place = rack === id ? dc : `${dc}, ${rack}`;
    const cells = [
      id,
      html`<span class="swatch c${findCentreSlot(view, dc)}"></span>${place}`,
      html`<span class="state"><span class="dot ${state}"></span>${STATE_NAMES[state]}</span>
${move && html`<span class="mark">${move}</span>`}<small>${since}</small>`,
      formatCount(requestsPerSecond),
      formatBytes(status?.storedBytes),
      formatCount(status?.epoch),
      address,
    ];
    return { "data-node": id, cells };
  });
  const head = ["node", "data centre", "state", "requests/s", "stored", "epoch", "address"];
  const table = renderTable({ label: "Nodes", head, rows, textColumns: [0, 1, 2, 6] });
  const failures = [
    ...listFaults(view.statuses).map(({ detail }) => detail),
    ...view.statuses.flatMap(({ node, compactionFailures }) => {
      return compactionFailures.map((why) => `Compactions fail on ${node}: ${why}`);
    }),
  ].map((text) => html`<p class="notice">${text}</p>`);
  return html`${table}${failures}`;
}

function formatAge(ms: number): string {
  return ms < 120_000 ? `${Math.floor(ms / 1000)} s` : `${formatCount(ms / 60_000)} min`;
}

function noteNodes(
  view: ClusterView,
  test: (node: NodeView) => boolean,
  describe: (ids: string[]) => string,
): Markup | undefined {
  const ids = listNodeIds(view, test);
  return renderNote(ids.length > 0 ? describe(ids) : undefined);
}

export function renderHints(view: ClusterView): Markup {
  const counts = view.statuses.flatMap(({ node: holder, activity, pendingHints }) => {
    const unknown = { id: "unknown", pendingHints, deliveredHints: undefined };
    return (activity?.members ?? [unknown]).map((member) => ({ holder, ...member }));
  });
  const used = counts.filter((each) => each.pendingHints > 0 || each.deliveredHints);
  const rows = [...Map.groupBy(used, ({ id }) => id)].map(([target, group]) => {
    const holders = group
      .filter(({ pendingHints }) => pendingHints > 0)
      .map(
        ({ holder, pendingHints }) => html`<span>${holder}: ${formatCount(pendingHints)}</span>`,
      );
    const pending = sumKnown(group.map((each) => each.pendingHints));
    const delivered = sumKnown(group.map((each) => each.deliveredHints));
    const cells = [
      target,
      { text: html`<b>${formatCount(pending)}</b>`, class: "pending" },
      formatCount(delivered),
      { text: html`${holders}`, class: "t list" },
    ];
    return { "data-node": target, cells };
  });
  const head = ["target", "pending", "delivered", "held by"];
  const table = renderTable({ label: "Hints", head, rows, textColumns: [0, 3] });
  const isComplete = view.statuses.length === view.nodes.length;
  const holders = isComplete ? "any node" : formatNames(view.statuses.map(({ node }) => node));
  const empty = view.statuses.length > 0 ? html`<p>No hints are pending on ${holders}.</p>` : "";
  const unknown = noteNodes(
    view,
    ({ status }) => status === undefined,
    (ids) => `The hints that ${conjugate(ids, "holds", "hold")} for other nodes are unknown.`,
  );
  const off = noteNodes(
    view,
    ({ status }) => status?.activity?.storesHints === false,
    (ids) => `Hints are switched off on ${formatNames(ids)}.`,
  );
  return html`${rows.length > 0 ? table : empty}${unknown}${off}`;
}

export function renderRepairs(view: ClusterView): Markup {
  const rows = view.nodes.map((node) => {
    const { id, status } = node;
    const counts = view.statuses.map((each) => findMemberActivity(each, id)?.readRepairs);
    const byReads = status?.activity ? sumKnown(counts) : undefined;
    const repairs = [byReads, status?.activity?.antiEntropyRepairs].map((n) => formatCount(n));
    const work = html`${listWork(node).map((text) => html`<span>${text}</span>`)}`;
    return { "data-node": id, cells: [id, ...repairs, { text: work, class: "t list" }] };
  });
  const head = ["node", "by reads", "by anti-entropy or transfer", "current work"];
  const off = noteNodes(
    view,
    ({ status }) => status?.activity?.schedulesAntiEntropy === false,
    (ids) => `Automatic anti-entropy is switched off on ${formatNames(ids)}.`,
  );
  const note = "The responding nodes have counted these repaired keys since they started.";
  return html`${renderTable({ label: "Repairs", head, rows, textColumns: [0, 3] })}
${renderNote(note)}${off}`;
}

function listWork({ status }: NodeView): (Markup | string)[] {
  if (status === undefined) return ["unknown"];
  const { dueComparisons = 0 } = status.activity ?? {};
  const work = [
    ...renderCopying([status]),
    ...status.lacking.map((keyspace) => `rebuilding "${keyspace}"`),
    ...(dueComparisons > 0 ? [`comparisons to do: ${formatCount(dueComparisons)}`] : []),
  ];
  return work.length > 0 ? work : [status.activity ? "none" : "unknown"];
}

/** Returns no markup if these nodes take over nothing. */
function renderCopying(statuses: ClusterView["statuses"]): Markup[] {
  const total = sumKnown(statuses.map(({ activity }) => activity?.incomingPartitions));
  const copied = sumKnown(statuses.map(({ activity }) => activity?.copiedPartitions));
  if (!total) return [];
  const bar = html`<progress value="${copied}" max="${total}" aria-label="Copied"></progress>`;
  return [html`${bar} ${copied} of ${total} partitions copied`];
}

/** Regular comparisons are spread out, so a node has several only during a repair. */
export function renderRepairNotice(view: ClusterView): Markup | undefined {
  const due = view.statuses.map(({ activity }) => activity?.dueComparisons ?? 0);
  if (due.every((count) => count <= REGULAR_COMPARISONS_MAX)) return undefined;
  return html`<div class="notice" id="repairing"><b>Anti-entropy is comparing replicas.</b>
${formatCount(sumKnown(due))} comparisons of a partition are left.</div>`;
}

export function renderChange(view: ClusterView): Markup | undefined {
  const { step, epoch } = view.ownership;
  if (step === "stable") return undefined;
  const moves = (["joining", "leaving"] as const).flatMap((move) => {
    const ids = listNodeIds(view, (node) => node.move === move);
    return ids.length > 0 ? `${conjugate(ids, "is", "are")} ${move}. ` : [];
  });
  const what =
    step === "transfer"
      ? "Step 1 of 2, transfer: the new replicas copy their partitions."
      : "Step 2 of 2, switch: reads move to the new ring.";
  const waits = view.statuses.find((status) => status.epoch === epoch)?.waitsFor ?? [];
  return html`<div class="notice" id="change"><b>The ring is changing.</b> ${moves}${what}
${renderCopying(view.statuses)}<ul>${waits.map((text) => html`<li>${text}.</li>`)}</ul></div>`;
}
