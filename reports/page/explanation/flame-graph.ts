// Turns profiles into the data and the markup of a flame graph, which client/flame.ts draws.
//
// The graph is our own because the libraries are several times as large: flame-chart-js 3.3.0 has
// 93 kB minified, and d3-flame-graph 5.0.0 has 13 kB and needs eight d3 packages.

import type { Profile, ProfiledFunction } from "../../model/explanation.ts";
import { formatLocation } from "../../text/explanation/explanation-text.ts";
import { html, type Markup, toScriptJson } from "../html/markup.ts";
import type { FlameFrame, FlameFunction, FlameSpec } from "./explanation-spec.ts";

/** These limits bound the size of a page, and the recursion over a call tree. */
const DEPTH_MAX = 200;
const FRAMES_MAX = 3000;

interface CallNode {
  /** Absent for the root, which stands for the thread. */
  readonly called?: ProfiledFunction;
  readonly depth: number;
  readonly children: Map<string, CallNode>;
  totalNs: number;
  baseNs: number;
}

interface CallTree {
  readonly root: CallNode;
  cpuNs: number;
  tooDeepCount: number;
}

/**
 * Returns the mean stacks of `head`, with threads matched by name. With `base`, every frame also
 * gets the mean time of the same stack there, and functions are matched by name and file only,
 * because lines shift between versions.
 */
export function buildFlameSpec(head: readonly Profile[], base: readonly Profile[] = []): FlameSpec {
  const isComparison = base.length > 0;
  const trees = new Map<string, CallTree>();
  const sides = [["totalNs", head] as const, ["baseNs", base] as const];
  for (const [field, profiles] of sides) {
    for (const { functions, threads } of profiles) {
      const keys = functions.map(({ name, file, line, layer }) => {
        return JSON.stringify(isComparison ? [name, file] : [name, file, line, layer]);
      });
      for (const { name, frames } of threads) {
        const tree = trees.getOrInsertComputed(name, () => ({
          root: createNode(0),
          cpuNs: 0,
          tooDeepCount: 0,
        }));
        addFrames(tree, frames, { functions, keys, field, weight: 1 / profiles.length });
      }
    }
  }
  const table = new FunctionTable();
  const threads = [...trees]
    .sort(([, a], [, b]) => b.cpuNs - a.cpuNs)
    .map(([name, tree]) => ({ name, ...flattenTree(tree, table, isComparison) }))
    .filter(({ frames }) => frames.length > 1)
    // The native threads are a single box, which would be a useless first view.
    .sort((a, b) => Number(a.frames.length === 2) - Number(b.frames.length === 2));
  return { functions: table.functions, threads };
}

function createNode(depth: number, called?: ProfiledFunction): CallNode {
  return { ...(called && { called }), depth, children: new Map(), totalNs: 0, baseNs: 0 };
}

interface FrameSource {
  readonly functions: readonly ProfiledFunction[];
  readonly keys: readonly string[];
  readonly field: "totalNs" | "baseNs";
  readonly weight: number;
}

const UNKNOWN_FUNCTION: ProfiledFunction = { name: "(unknown)", layer: "native", selfNs: 0 };

/**
 * Adds the self times of a thread. An edited result may hold any indexes, so a frame whose parent
 * does not precede it becomes an outermost frame, which also rules out cycles.
 */
function addFrames(
  tree: CallTree,
  frames: Profile["threads"][number]["frames"],
  { functions, keys, field, weight }: FrameSource,
): void {
  const nodes: CallNode[] = [];
  for (const frame of frames) {
    const parent = nodes[frame.parent] ?? tree.root;
    const called = functions[frame.function] ?? UNKNOWN_FUNCTION;
    let node = parent;
    if (parent.depth < DEPTH_MAX) {
      const key = keys[frame.function] ?? "";
      node = parent.children.get(key) ?? createNode(parent.depth + 1, called);
      parent.children.set(key, node);
    } else if (field === "totalNs") tree.tooDeepCount++;
    nodes.push(node);
    node[field] += frame.selfNs * weight;
    if (field === "totalNs" && called.layer !== "waiting") tree.cpuNs += frame.selfNs * weight;
  }
}

/** Adds the time of the callees to every node. */
function accumulateTimes(node: CallNode): void {
  for (const child of node.children.values()) {
    accumulateTimes(child);
    node.totalNs += child.totalNs;
    node.baseNs += child.baseNs;
  }
}

/** Lists the nodes that have time in depth-first order, with the widest sibling first. */
function listNodes(node: CallNode, nodes: CallNode[] = []): CallNode[] {
  nodes.push(node);
  const children = [...node.children.values()].filter(({ totalNs }) => totalNs > 0);
  for (const child of children.sort((a, b) => b.totalNs - a.totalNs)) listNodes(child, nodes);
  return nodes;
}

function flattenTree(tree: CallTree, table: FunctionTable, isComparison: boolean) {
  accumulateTimes(tree.root);
  const nodes = listNodes(tree.root);
  // A caller is never narrower than its callee and the sort is stable, so every parent is kept.
  const widest = new Set(nodes.toSorted((a, b) => b.totalNs - a.totalNs).slice(0, FRAMES_MAX));
  const round = (ns: number) => Number(ns.toPrecision(5));
  const frames = nodes
    .filter((node) => widest.has(node))
    .map(({ depth, called, totalNs, baseNs }): FlameFrame => {
      const frame = [depth, called ? table.add(called) : -1, round(totalNs)] as const;
      return isComparison ? [...frame, round(baseNs)] : frame;
    });
  return { frames, omittedCount: tree.tooDeepCount + nodes.length - frames.length };
}

/** The functions that are drawn, each once. */
class FunctionTable {
  readonly functions: FlameFunction[] = [];
  readonly #indexes = new Map<string, number>();

  /** Returns the index of the function. */
  add(called: ProfiledFunction): number {
    const entry = { name: called.name, location: formatLocation(called), layer: called.layer };
    const key = JSON.stringify(entry);
    return this.#indexes.getOrInsertComputed(key, () => this.functions.push(entry) - 1);
  }
}

/** Renders a list of colours; each entry is a class of explanation-style.ts and its meaning. */
export function renderColourLegend(entries: readonly (readonly [string, string])[]): Markup {
  const items = entries.map(([colour, name]) => {
    return html`<li><span class="swatch ${colour}"></span>${name}</li>`;
  });
  return html`<ul class="colour-legend">${items}</ul>`;
}

export function renderFlameGraph(spec: FlameSpec, legend: Markup, caption: string): Markup {
  if (spec.threads.length === 0) {
    return html`<p class="legend-text">There is no flame graph, because no stack was sampled.</p>`;
  }
  return html`<figure class="flame">
<div class="chart-head"><h3>Flame graph</h3><div class="controls">
<label>Thread <select></select></label>
<label><input type="checkbox"> idle time</label>
<label>Search <input type="search" placeholder="function or file"></label>
<button type="button">Reset zoom</button></div></div>
${legend}<p class="flame-matches" role="status"></p>
<div class="flame-frames" role="group" aria-label="Frames of the flame graph"></div>
<p class="flame-detail"></p>
<figcaption>${caption} Callers are above their callees. Click a frame to zoom in; with the keyboard,
the arrow keys move, Enter zooms in and Escape resets.</figcaption>
<script type="application/json">${toScriptJson(spec)}</script></figure>`;
}
