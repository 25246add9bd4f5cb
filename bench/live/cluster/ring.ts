// Draws the ring with one track per node, which is filled where the node is a replica. The tracks
// of a data centre are adjacent, and have one colour. The gap at the top holds their names.

import type { ReplicationRule } from "../../../cluster/ring/nodes.ts";
import { RING_POSITIONS } from "../../../cluster/ring/position.ts";
import { PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import type { Ring } from "../../../cluster/ring/ring.ts";
import { formatCount } from "../../../reports/format.ts";
import { html, type Markup } from "../../../reports/page/html/markup.ts";
import type { ClusterView } from "./view.ts";

const VIEW_BOX = "-250 -250 500 500";
const OUTER_RADIUS = 236;
const INNER_RADIUS_MIN = 84;
const TRACK_PITCH_MAX = 22;
/** The share of the circle that the gap takes. */
const GAP = 0.09;
const LABEL_LENGTH_MAX = 7;
/** The palette's slots without red and orange, which mean trouble here. */
const CENTRE_SLOTS = [0, 3, 2, 6, 10, 9, 11];

export function findCentreSlot({ nodes }: ClusterView, dc: string): number {
  const centres = [...new Set(nodes.map((node) => node.dc))];
  return CENTRE_SLOTS[centres.indexOf(dc) % CENTRE_SLOTS.length]!;
}

/** Each data centre begins with an empty track, which has its name. */
function layOutTracks({ nodes }: ClusterView) {
  const rows = nodes.length + new Set(nodes.map(({ dc }) => dc)).size;
  const pitch = Math.min(TRACK_PITCH_MAX, (OUTER_RADIUS - INNER_RADIUS_MIN) / (rows - 1));
  let row = -1;
  const tracks = nodes.map((node, i) => {
    const isFirst = node.dc !== nodes[i - 1]?.dc;
    row += isFirst ? 2 : 1;
    return { node, isFirst, radius: OUTER_RADIUS - row * pitch };
  });
  return { pitch, tracks };
}

function toPoint(position: number, radius: number): [x: string, y: string] {
  const angle = 2 * Math.PI * (GAP / 2 + ((1 - GAP) * position) / RING_POSITIONS);
  return [(radius * Math.sin(angle)).toFixed(1), (-radius * Math.cos(angle)).toFixed(1)];
}

function formatArc([from, until]: readonly [number, number], radius: number): string {
  const isLarge = ((1 - GAP) * (until - from)) / RING_POSITIONS > 0.5;
  const arc = `A${radius} ${radius} 0 ${Number(isLarge)} 1`;
  return `M${toPoint(from, radius)}${arc} ${toPoint(until, radius)}`;
}

/** Returns the ranges that a node replicates, with adjacent ones joined. */
function listRanges(lists: PreferenceLists, id: string): [from: number, until: number][] {
  const { tokens } = lists.ring;
  const ranges: [number, number][] = [];
  // The positions after the last token belong to the first vnode.
  [...tokens, RING_POSITIONS].forEach((until, i) => {
    if (!lists.at(i % tokens.length).nodes.includes(id)) return;
    const from = tokens[i - 1] ?? 0;
    const last = ranges.at(-1);
    if (last?.[1] === from) last[1] = until;
    else ranges.push([from, until]);
  });
  return ranges;
}

export function renderRing(view: ClusterView, replicas: ReplicationRule): Markup {
  const { ring, change } = view.ownership;
  const { pitch, tracks } = layOutTracks(view);
  const place = (each: Ring) => new PreferenceLists(each, replicas);
  const current = place(ring);
  const next = change && place(change.ring);
  const drawn = tracks.map(({ node: { id, dc, state }, isFirst, radius }) => {
    const draw = (name: string, ranges: readonly [number, number][]) =>
      html`<path class="${name}" d="${ranges.map((range) => formatArc(range, radius))}"/>`;
    const label = (name: string, text: string, y: number) => {
      const end = text.slice(1 - LABEL_LENGTH_MAX);
      const short = text.length > LABEL_LENGTH_MAX ? `…${end}` : text;
      return html`<text class="${name}" y="${-y}">${short}</text>`;
    };
    const ranges = listRanges(current, id);
    const share = ranges.reduce((sum, [from, until]) => sum + until - from, 0) / RING_POSITIONS;
    return html`<g class="s${findCentreSlot(view, dc)}">
${isFirst ? label("centre", dc, radius + pitch) : undefined}
<g class="track ${state}" data-node="${id}">
<title>${id} in ${dc} replicates ${(100 * share).toFixed(0)} % of the ring</title>
${draw("rail", [[0, RING_POSITIONS]])}${next && draw("next", listRanges(next, id))}
${draw("held", ranges)}${label("name", id, radius)}</g></g>`;
  });
  const copies = Object.entries(replicas).map(([dc, count]) => `${count} in ${dc}`);
  return html`<svg viewBox="${VIEW_BOX}" role="img"
 aria-label="The ranges that each node replicates"
 stroke-width="${(0.72 * pitch).toFixed(1)}" font-size="${Math.min(14, pitch).toFixed(1)}">${drawn}
<text class="count" y="-8">${formatCount(ring.tokens.length)}</text>
<text class="unit" y="18">partitions</text></svg>
<figcaption>Each track is a node, and is filled where the node replicates the keys.
Replicas of a key: ${copies.join(", ")}.
${next && "Pale ranges are those that a node gains in the ring change."}</figcaption>`;
}

/** Draws a layer over the ring: a needle at a key's position, and a dot on each of its replicas. */
export function renderKeyMark(
  view: ClusterView,
  position: number,
  replicas: readonly string[],
): Markup {
  const { pitch, tracks } = layOutTracks(view);
  const dots = tracks.map(({ node, radius }) => {
    if (!replicas.includes(node.id)) return undefined;
    const [x, y] = toPoint(position, radius);
    return html`<circle cx="${x}" cy="${y}" r="${0.28 * pitch}"/>`;
  });
  const from = toPoint(position, tracks.at(-1)!.radius - pitch);
  const needle = `M${from}L${toPoint(position, OUTER_RADIUS + 6)}`;
  return html`<svg viewBox="${VIEW_BOX}" aria-hidden="true"><path d="${needle}"/>${dots}</svg>`;
}
