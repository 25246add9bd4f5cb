// The page's main script. It creates the charts from the embedded data, and updates them when the
// theme or a control changes, and for printing.
//
// `../page.ts` concatenates the files of this directory into one script, so their top-level names
// must be distinct.

import type { ChartSpec, ChartTheme, PageData } from "../chart-spec.ts";
import { buildChartConfig, buildChartContent, createLiveChart } from "./drawing.ts";
import { Chart, type LiveChart } from "./page.ts";
import { saveChart } from "./save.ts";
import { fillTable } from "./tables.ts";

const page: PageData = JSON.parse(document.getElementById("ringbench-data")!.textContent);
const charts: LiveChart[] = [];
const pendingCharts = [...page.charts];
let isPrinting = false;

function getCurrentTheme(): ChartTheme {
  // Print always uses the light theme, since paper is white.
  if (isPrinting) return page.themes.light;
  const chosen = document.documentElement.dataset.theme;
  const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  return (chosen ?? system) === "dark" ? page.themes.dark : page.themes.light;
}

function redraw(live: LiveChart): void {
  const { data, options } = buildChartContent(live, getCurrentTheme());
  Object.assign(live.chart, { data, options });
  live.chart.update("none");
  fillTable(live);
}

function redrawAll(): void {
  for (const live of charts) redraw(live);
}

function createChart(spec: ChartSpec): void {
  const canvas = document.getElementById(spec.id);
  if (canvas === null) return;
  const live = createLiveChart(spec);
  new Chart(canvas as HTMLCanvasElement, buildChartConfig(live, getCurrentTheme));
  charts.push(live);
  wireControls(live);
}

function wireControls(live: LiveChart): void {
  const button = document.querySelector(`[data-save="${live.spec.id}"]`);
  button?.addEventListener("click", () => saveChart(live));
  const details = document.getElementById(`${live.spec.id}-table`)?.parentElement;
  details?.addEventListener("toggle", () => fillTable(live));
  // The table of a comparison is always open.
  fillTable(live);
  const controls = `[data-chart~="${live.spec.id}"]`;
  for (const control of document.querySelectorAll<HTMLInputElement>(controls)) {
    control.addEventListener("change", () => {
      const choice = control.dataset.choice;
      if (choice === "log") live.yLog = control.checked;
      else live.chosen[Number(choice)] = Number(control.value);
      redraw(live);
    });
  }
}

/** Draws the next chart that is not in a collapsed panel. Returns false if there is none. */
function drawNext(): boolean {
  const next = pendingCharts.findIndex((spec) => {
    return !document.getElementById(spec.id)?.closest("details:not([open])");
  });
  if (next < 0) return false;
  createChart(pendingCharts.splice(next, 1)[0]!);
  return true;
}

/** Draws one chart per frame, so the first appears at once and the page stays responsive. */
function drawPendingCharts(): void {
  if (drawNext()) requestAnimationFrame(drawPendingCharts);
  else document.documentElement.setAttribute("data-charts", "drawn");
}

function wireTheme(): void {
  const root = document.documentElement;
  for (const control of document.querySelectorAll<HTMLInputElement>("[name=theme]")) {
    control.addEventListener("change", () => {
      if (control.value === "system") root.removeAttribute("data-theme");
      else root.setAttribute("data-theme", control.value);
      redrawAll();
    });
  }
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", redrawAll);
}

/**
 * Resizes a chart to half the paper width. Browsers fire `beforeprint` before the print layout
 * exists, so the size is fixed.
 */
function resizeForPrint(live: LiveChart): void {
  if (live.spec.kind === "bars") {
    live.chart.resize(470, live.chart.height);
    return;
  }
  const lanes = "lanes" in live.spec ? live.spec.lanes : undefined;
  const counts = Object.values(lanes?.views ?? {}).map((shown) => shown.length);
  live.chart.resize(470, 300 + 18 * Math.max(0, ...counts));
}

function wirePrint(): void {
  const enterPrintMode = () => {
    while (drawNext()) {}
    isPrinting = true;
    redrawAll();
    for (const live of charts) resizeForPrint(live);
  };
  const leavePrintMode = () => {
    isPrinting = false;
    redrawAll();
    for (const live of charts) live.chart.resize();
  };
  const media = matchMedia("print");
  media.addEventListener("change", () => (media.matches ? enterPrintMode() : leavePrintMode()));
  addEventListener("beforeprint", enterPrintMode);
  addEventListener("afterprint", leavePrintMode);
}

/**
 * Draws a panel's charts when it is opened, and opens a panel when a link into it is clicked.
 */
function wirePanels(): void {
  for (const panel of document.querySelectorAll("details.panel")) {
    panel.addEventListener("toggle", drawPendingCharts);
  }
  for (const link of document.querySelectorAll<HTMLAnchorElement>('a[href^="#"]')) {
    link.addEventListener("click", () => {
      const panel = document.getElementById(link.hash.slice(1))?.closest("details");
      if (panel instanceof HTMLDetailsElement) panel.open = true;
    });
  }
}

drawPendingCharts();
wirePanels();
wireTheme();
wirePrint();
