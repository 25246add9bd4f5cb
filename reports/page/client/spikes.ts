// Draws the slowest operations of a profiled run over time.

import { formatDuration, formatNanoseconds } from "../../format.ts";
import type { Spike, SpikeSpec } from "../explanation/explanation-spec.ts";
import { appendElement, formatShare, readEmbeddedData } from "./elements.ts";

function drawSpikeAxes(plot: HTMLElement, highestNs: number, endMs: number): void {
  for (const share of [0, 0.5, 1]) {
    const position = `${100 * share}%`;
    appendElement(plot, "span", "grid").style.bottom = position;
    const latency = share === 0 ? "0" : formatNanoseconds(share * highestNs);
    appendElement(plot, "span", "y", latency).style.bottom = position;
    const time = appendElement(plot, "span", "x", share ? formatDuration(share * endMs) : "0");
    time.style.cssText = `left:${position};translate:-${position}`;
  }
}

function showCauses(table: HTMLTableElement, spec: SpikeSpec, spike: Spike): void {
  const [startMs, durationNs, causeNs] = spike;
  const when = `${formatNanoseconds(durationNs)} at ${formatDuration(startMs)}`;
  table.replaceChildren();
  appendElement(table, "caption", "", `Selected operation: ${when}`);
  for (const [i, { id, name }] of spec.causes.entries()) {
    const row = table.insertRow();
    const head = appendElement(row, "th");
    appendElement(head, "span", `swatch cause-${id}`);
    head.append(name);
    const ns = causeNs[i] ?? null;
    if (ns === null) appendElement(row, "td", "", "not measured").colSpan = 2;
    else {
      appendElement(row, "td", "", ns === 0 ? "0" : formatNanoseconds(ns));
      appendElement(row, "td", "", formatShare(ns, durationNs));
    }
  }
}

function drawSpikes(host: Element): void {
  const spec = readEmbeddedData<SpikeSpec>(host);
  const plot = host.querySelector<HTMLElement>(".spike-plot")!;
  const durations = spec.spikes.map(([, durationNs]) => durationNs);
  const highestNs = Math.max(...durations);
  drawSpikeAxes(plot, highestNs, spec.endMs);
  const bars = spec.spikes.map(([startMs, durationNs, causeNs]) => {
    const mostNs = Math.max(...causeNs.map((ns) => ns ?? 0));
    const cause = mostNs > 0 ? spec.causes[causeNs.indexOf(mostNs)]!.id : "unexplained";
    const bar = appendElement(plot, "i", `cause-${cause}`);
    bar.style.left = `${(100 * Math.max(0, startMs)) / spec.endMs}%`;
    bar.style.height = `${(100 * durationNs) / highestNs}%`;
    return bar;
  });
  let selected = 0;
  const select = (index: number) => {
    bars[selected]!.classList.remove("selected");
    selected = Math.max(0, Math.min(bars.length - 1, index));
    bars[selected]!.classList.add("selected");
    plot.setAttribute("aria-valuenow", String(selected + 1));
    showCauses(host.querySelector("table")!, spec, spec.spikes[selected]!);
  };
  select(durations.indexOf(highestNs));
  // A spike may be under two pixels wide, so a click selects the one at the least distance.
  plot.addEventListener("click", ({ clientX, clientY }) => {
    const distances = bars.map((bar) => {
      const { left, right, top } = bar.getBoundingClientRect();
      return Math.hypot(clientX - (left + right) / 2, Math.max(0, top - clientY));
    });
    select(distances.indexOf(Math.min(...distances)));
  });
  plot.addEventListener("keydown", (event) => {
    const steps = { ArrowLeft: -1, ArrowRight: 1, Home: -bars.length, End: bars.length };
    if (!(event.key in steps)) return;
    event.preventDefault();
    select(selected + steps[event.key as keyof typeof steps]);
  });
}

for (const host of document.querySelectorAll(".spikes")) drawSpikes(host);
