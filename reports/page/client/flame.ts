// Draws flame graphs. Frames are buttons placed in percent, so they follow the width and the theme
// of the page, and the paper, without being drawn again.

import { formatCountWithNoun, formatNanoseconds } from "../../format.ts";
import type { FlameFunction, FlameSpec, FlameThread } from "../explanation/explanation-spec.ts";
import { appendElement, formatShare, readEmbeddedData } from "./elements.ts";

const ROW_PX = 20;
/** Frames below this share of the zoomed frame are about a pixel wide, and appear on zooming in. */
const VISIBLE_SHARE = 0.001;

interface Box {
  readonly called: FlameFunction;
  readonly parent: Box | undefined;
  readonly children: Box[];
  readonly depth: number;
  totalNs: number;
  baseNs: number | undefined;
}

/** Idle time is waiting outside any function. Waiting inside a call stays in its stack. */
function buildBoxes(spec: FlameSpec, thread: FlameThread, hasIdle: boolean): Box {
  const path: Box[] = [];
  for (const [depth, index, totalNs, baseNs] of thread.frames) {
    const called = spec.functions[index] ?? { name: thread.name, location: "", layer: "" };
    const parent = path[depth - 1];
    const box: Box = { called, parent, children: [], depth, totalNs, baseNs };
    path[depth] = box;
    if (hasIdle || depth !== 1 || called.layer !== "waiting") parent?.children.push(box);
    else {
      parent!.totalNs = Math.max(0, parent!.totalNs - totalNs);
      if (baseNs !== undefined) parent!.baseNs = Math.max(0, parent!.baseNs! - baseNs);
    }
  }
  return path[0]!;
}

/** The change is relative to the thread, since a small frame doubles by chance alone. */
function getChangeColour(changeNs: number, threadNs: number): string {
  const step = [0.01, 0.03, 0.1].filter((share) => Math.abs(changeNs) >= share * threadNs).length;
  return step === 0 ? "unchanged" : `${changeNs > 0 ? "slower" : "faster"}-${step}`;
}

class FlameGraph {
  readonly #host: Element;
  readonly #spec: FlameSpec;
  readonly #frames: HTMLElement;
  readonly #threads: HTMLSelectElement;
  readonly #idle: HTMLInputElement;
  readonly #search: HTMLInputElement;
  readonly #buttons = new Map<Box, HTMLButtonElement>();
  #root!: Box;
  #zoomed!: Box;

  constructor(host: Element) {
    this.#host = host;
    this.#spec = readEmbeddedData(host);
    this.#frames = host.querySelector(".flame-frames")!;
    this.#threads = host.querySelector("select")!;
    this.#idle = host.querySelector("[type=checkbox]")!;
    this.#search = host.querySelector("[type=search]")!;
    for (const thread of this.#spec.threads) {
      const busyNs = buildBoxes(this.#spec, thread, false).totalNs;
      const share = formatShare(busyNs, thread.frames[0]![2]);
      this.#threads.add(new Option(`${thread.name} (${share} not idle)`));
    }
    this.#threads.addEventListener("change", () => this.#showThread());
    this.#idle.addEventListener("change", () => this.#showThread());
    this.#search.addEventListener("input", () => this.#draw());
    host.querySelector("button")!.addEventListener("click", () => this.#zoom(this.#root));
    this.#showThread();
  }

  get #thread(): FlameThread {
    return this.#spec.threads[this.#threads.selectedIndex]!;
  }

  #showThread(): void {
    this.#root = buildBoxes(this.#spec, this.#thread, this.#idle.checked);
    this.#zoom(this.#root);
  }

  #zoom(box: Box): void {
    this.#zoomed = box;
    this.#draw();
  }

  #draw(): void {
    this.#frames.replaceChildren();
    this.#buttons.clear();
    for (let box = this.#zoomed.parent; box; box = box.parent) {
      this.#addButton(box, 0, 1).classList.add("caller");
    }
    const deepest = this.#addSubtree(this.#zoomed, 0, 1);
    this.#frames.style.height = `${(deepest + 1) * ROW_PX}px`;
    // The graph is one stop of the Tab key; the arrow keys move within it.
    this.#buttons.get(this.#zoomed)!.tabIndex = 0;
    this.#showDetail(this.#zoomed);
    this.#showMatches();
  }

  /** Returns the greatest depth that was drawn. */
  #addSubtree(box: Box, left: number, width: number): number {
    this.#addButton(box, left, width);
    let deepest = box.depth;
    let next = left;
    for (const child of box.children) {
      const share = Math.min(width, child.totalNs / this.#zoomed.totalNs);
      if (share >= VISIBLE_SHARE) deepest = Math.max(deepest, this.#addSubtree(child, next, share));
      next += share;
    }
    return deepest;
  }

  #addButton(box: Box, left: number, width: number): HTMLButtonElement {
    const [, , threadNs, threadBaseNs] = this.#thread.frames[0]!;
    const colour =
      box.baseNs === undefined
        ? `layer-${box.called.layer}`
        : getChangeColour(box.totalNs - box.baseNs, threadBaseNs || threadNs);
    const button = appendElement(this.#frames, "button", colour, box.called.name);
    button.classList.toggle("match", this.#matches(box));
    button.style.cssText = `left:${100 * left}%;width:${100 * width}%;top:${box.depth * ROW_PX}px`;
    button.tabIndex = -1;
    button.title = this.#describe(box);
    button.addEventListener("click", () => this.#zoomAndFocus(box));
    button.addEventListener("keydown", (event) => this.#handleKey(event, box));
    button.addEventListener("focus", () => this.#showDetail(box));
    button.addEventListener("pointerenter", () => this.#showDetail(box));
    this.#buttons.set(box, button);
    return button;
  }

  #zoomAndFocus(box: Box): void {
    this.#zoom(box);
    this.#buttons.get(box)!.focus();
  }

  #handleKey(event: KeyboardEvent, box: Box): void {
    const row = [...this.#buttons.keys()].filter(({ depth }) => depth === box.depth);
    const targets: Record<string, Box | undefined> = {
      ArrowUp: box.parent,
      ArrowDown: box.children.find((child) => this.#buttons.has(child)),
      ArrowLeft: row[row.indexOf(box) - 1],
      ArrowRight: row[row.indexOf(box) + 1],
    };
    if (event.key === "Escape") this.#zoomAndFocus(this.#root);
    else if (event.key in targets) this.#buttons.get(targets[event.key] ?? box)!.focus();
    else return;
    event.preventDefault();
  }

  #describe({ called, totalNs, baseNs }: Box): string {
    const name = [called.name, called.location, called.layer].filter((part) => part).join(" · ");
    const share = formatShare(totalNs, this.#root.totalNs);
    const time = `${formatNanoseconds(totalNs)} per operation with callees, ${share} of the graph`;
    if (baseNs === undefined) return `${name}\n${time}`;
    if (baseNs === 0) return `${name}\n${time}; not sampled in base`;
    const change = formatNanoseconds(Math.abs(totalNs - baseNs));
    const sign = totalNs >= baseNs ? "+" : "−";
    return `${name}\n${time}; base ${formatNanoseconds(baseNs)}, change ${sign}${change}`;
  }

  #showDetail(box: Box): void {
    this.#host.querySelector(".flame-detail")!.textContent = this.#describe(box);
  }

  get #query(): string {
    return this.#search.value.trim().toLowerCase();
  }

  #matches({ called, depth }: Box): boolean {
    const text = `${called.name}\n${called.location}`.toLowerCase();
    return depth > 0 && this.#query !== "" && text.includes(this.#query);
  }

  /** A match within a match is not counted again. */
  #sumMatches(box: Box): number {
    if (this.#matches(box)) return box.totalNs;
    return box.children.reduce((sum, child) => sum + this.#sumMatches(child), 0);
  }

  #showMatches(): void {
    const { omittedCount } = this.#thread;
    const matchedNs = this.#sumMatches(this.#root);
    const share = formatShare(matchedNs, this.#root.totalNs);
    const found = `Matches: ${share} of the graph, ${formatNanoseconds(matchedNs)} per operation.`;
    const omitted = formatCountWithNoun(omittedCount, "narrow or deep frame");
    this.#frames.classList.toggle("searched", this.#query !== "");
    this.#host.querySelector(".flame-matches")!.textContent = [
      this.#query === "" ? "" : matchedNs > 0 ? found : "No frame matches.",
      omittedCount > 0 ? `Neither drawn nor searched: ${omitted}.` : "",
    ]
      .join(" ")
      .trim();
  }
}

for (const host of document.querySelectorAll(".flame")) new FlameGraph(host);
