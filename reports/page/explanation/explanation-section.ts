// The section on what `--explain` found: time by layer and by function, and the causes of the tail.

import { formatCount, formatNanoseconds, formatPercent } from "../../format.ts";
import {
  CAUSES,
  type Explanation,
  LAYERS,
  type Layer,
  type Profile,
} from "../../model/explanation.ts";
import type { Result, Row } from "../../model/result.ts";
import {
  formatLocation,
  listBusiestFunctions,
  sumCpuNs,
} from "../../text/explanation/explanation-text.ts";
import { describeQuorumWaits } from "../../text/explanation/quorum-wait-text.ts";
import { describeShortProfiles, describeSlowdowns } from "../../text/explanation/slowdown-text.ts";
import {
  CAUSE_NAMES,
  describeTail,
  describeUnmeasuredCauses,
} from "../../text/explanation/tail-text.ts";
import { html, type Markup, renderList, toScriptJson } from "../html/markup.ts";
import { renderTable } from "../html/table.ts";
import type { Spike, SpikeSpec } from "./explanation-spec.ts";
import { buildFlameSpec, renderColourLegend, renderFlameGraph } from "./flame-graph.ts";

const FUNCTIONS_SHOWN = 10;
/** With more explanations than this, their panels are initially collapsed. */
const OPEN_PANELS_MAX = 2;
const CPU_LAYERS = LAYERS.filter((layer) => layer !== "waiting");

const LAYER_NAMES: Record<Layer, string> = {
  harness: "harness",
  engine: "engine",
  cluster: "cluster",
  gc: "garbage collection",
  native: "native code",
  waiting: "waiting",
};

interface Entry {
  readonly id: string;
  readonly label: string;
  readonly explanation: Explanation;
}

interface ExplanationSection {
  readonly markup: Markup;
  /** The id of the panel that explains a measured row. */
  readonly panelIds: ReadonlyMap<Row, string>;
}

/** Returns undefined if no result has an explanation. */
export function renderExplanationSection(
  results: readonly Result[],
  labels: readonly string[],
): ExplanationSection | undefined {
  const entries: Entry[] = [];
  const panelIds = new Map<Row, string>();
  const isSingle = results.length === 1;
  for (const [i, { rows, explanations = [] }] of results.entries()) {
    for (const explanation of explanations) {
      const id = `explanation-${entries.length + 1}`;
      const label = isSingle ? explanation.label : `${explanation.label} · ${labels[i]}`;
      entries.push({ id, label, explanation });
      const row = rows[explanation.row ?? -1];
      if (row !== undefined) panelIds.set(row, id);
    }
  }
  if (entries.length === 0) return undefined;
  const benchmarks = Map.groupBy(entries, ({ explanation }) => explanation.benchmark);
  const isOpen = entries.length <= OPEN_PANELS_MAX;
  const lead = results.flatMap((result, i) => {
    if (result.explanations === undefined) return [];
    const texts = [...describeSlowdowns(result), ...describeShortProfiles(result)];
    return texts.map(
      (text) => html`<p class="detail">${isSingle ? "" : `${labels[i]}: `}${text}</p>`,
    );
  });
  const markup = html`<section id="explanations"><h2>Where the time goes</h2>${lead}
<p class="conditions">These are extra runs under a profiler, not measurements. Profiling slows a run
down, so their times differ from those elsewhere in this report.</p>
${[...benchmarks].map(([benchmark, same]) => renderLayerBars(benchmark, same))}
${entries.map((entry) => renderEntry(entry, isOpen, isSingle))}</section>`;
  return { markup, panelIds };
}

function renderLayerLegend(layers: readonly Layer[]): Markup {
  return renderColourLegend(layers.map((layer) => [`layer-${layer}`, LAYER_NAMES[layer]]));
}

function renderLayerBars(benchmark: string, entries: readonly Entry[]): Markup | undefined {
  const profiles = entries.flatMap(({ explanation }) => explanation.profile ?? []);
  if (profiles.length === 0) return undefined;
  const scaleNs = Math.max(...profiles.map(sumCpuNs));
  const rows = entries.map(({ id, label, explanation: { profile } }) => {
    const bar = profile ? renderLayerBar(profile, scaleNs) : html`<small>not profiled</small>`;
    return html`<div class="layer-row"><a href="#${id}">${label}</a><div>${bar}</div></div>`;
  });
  const layers = CPU_LAYERS.filter((layer) => profiles.some(({ layerNs }) => layerNs[layer] > 0));
  return html`<figure><h3>CPU time per operation: ${benchmark}</h3>
${renderLayerLegend(layers)}${rows}
<figcaption>Summed over the profiled threads, on one scale. Waiting uses no CPU, and is not part of
a bar.</figcaption></figure>`;
}

function renderLayerBar(profile: Profile, scaleNs: number): Markup {
  const { layerNs } = profile;
  const layers = CPU_LAYERS.filter((layer) => layerNs[layer] > 0);
  const describe = (layer: Layer) => `${LAYER_NAMES[layer]} ${formatNanoseconds(layerNs[layer])}`;
  const parts = layers.map((layer) => {
    const width = `width:${((100 * layerNs[layer]) / scaleNs).toFixed(2)}%`;
    return html`<span class="layer-${layer}" style="${width}" title="${describe(layer)}"></span>`;
  });
  const waiting = profile.hasNativeClients ? "not measured" : formatNanoseconds(layerNs.waiting);
  return html`<div class="layer-bar" aria-hidden="true">${parts}</div>
<small><b>CPU ${formatNanoseconds(sumCpuNs(profile))}</b>: ${layers.map(describe).join(", ")}.
<b>Waiting ${waiting}</b>.</small>`;
}

/** @param hasFiles false in a comparison, since profiles lie beside the report of a result. */
function renderEntry(
  { id, label, explanation }: Entry,
  isOpen: boolean,
  hasFiles: boolean,
): Markup {
  const { operations, elapsedNs, profile, tail, quorumWaits = [], notes } = explanation;
  const size = `${formatCount(operations)} operations in ${formatNanoseconds(elapsedNs)}`;
  const causes = tail ? [...describeTail(tail), ...describeUnmeasuredCauses(tail)] : [];
  const sentences = [...causes, ...describeQuorumWaits(quorumWaits)];
  return html`<details class="panel" id="${id}"${isOpen ? html` open` : undefined}>
<summary><h3>${label}</h3> <span>profiled run of ${size}</span></summary>
${renderList(sentences, "reasons")}${renderSpikes(explanation)}
${profile && [renderFunctions(profile), renderStacks(profile)]}
${profile && hasFiles ? renderProfileLinks(profile) : undefined}
${renderList(notes, "notes")}</details>`;
}

function renderSpikes({ tail, elapsedNs }: Explanation): Markup | undefined {
  if (tail === undefined || tail.timeline.length === 0) return undefined;
  // The schema does not bound the list, and the script passes it as arguments.
  const spikes = tail.timeline.slice(0, 1000).map(({ startMs, durationNs, causeNs }): Spike => {
    const causes = CAUSES.map((cause) => causeNs[cause]);
    const rounded = causes.map((ns) => (ns === undefined ? null : Math.round(ns)));
    return [Number(startMs.toFixed(2)), Math.round(durationNs), rounded];
  });
  const spec: SpikeSpec = {
    causes: CAUSES.map((id) => ({ id, name: CAUSE_NAMES[id] })),
    endMs: Math.max(1, elapsedNs / 1e6, ...spikes.map(([startMs]) => startMs)),
    spikes,
  };
  return html`<figure class="spikes"><h3>Slowest operations over time</h3>
<div class="spike-body"><div class="spike-plot" tabindex="0" role="slider"
aria-label="Selected operation" aria-valuemin="1" aria-valuemax="${spikes.length}"
aria-valuenow="1"></div><table aria-live="polite"></table></div>
<figcaption>The latency of the slowest operation in each part of the profiled run, in the colour of
its main cause. Click a spike, or use the arrow keys, to see its causes.</figcaption>
<script type="application/json">${toScriptJson(spec)}</script></figure>`;
}

function renderFunctions(profile: Profile): Markup | undefined {
  const rows = listBusiestFunctions(profile, FUNCTIONS_SHOWN).map((each) => {
    const origin = [formatLocation(each), LAYER_NAMES[each.layer]].filter(Boolean).join(" · ");
    const name = html`<span class="swatch layer-${each.layer}"></span>${each.name}
<small>${origin}</small>`;
    return [name, formatNanoseconds(each.selfNs), formatPercent(each.share)];
  });
  if (rows.length === 0) return undefined;
  const inlining = profile.hasInlining
    ? "The time of an inlined function may be counted for its caller."
    : "Inlining was off.";
  const caption = `Without their callees. ${inlining}`;
  const head = ["Function", "Per operation", "Share"];
  return html`<h3>Functions that use the most CPU time</h3>
${renderTable({ class: "functions", caption, head, rows, scrolls: false })}`;
}

function renderStacks(profile: Profile): Markup {
  const layers = LAYERS.filter((layer) => profile.functions.some((each) => each.layer === layer));
  const caption = "The width of a frame is its time per operation, with its callees.";
  return renderFlameGraph(buildFlameSpec([profile]), renderLayerLegend(layers), caption);
}

/** Rules out schemes, hosts, absolute paths and parent directories in an edited result. */
function isPlainRelativePath(path: string): boolean {
  return path.split("/").every((part) => /^\w[\w.-]*$/.test(part));
}

function renderProfileLinks({ threads }: Profile): Markup | undefined {
  const links = threads
    .flatMap(({ name, file }) => {
      if (file === undefined) return [];
      return isPlainRelativePath(file)
        ? html`<a href="${file}" download>${name}</a>`
        : html`${name} (${file})`;
    })
    .map((link, i) => (i === 0 ? link : html`, ${link}`));
  if (links.length === 0) return undefined;
  return html`<p class="legend-text">The .cpuprofile files, for DevTools and speedscope:
${links}.</p>`;
}
