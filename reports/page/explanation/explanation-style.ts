// The styles of explanations and flame graphs, which only the pages that have them include.
//
// A colour class sets `--fill`. Fills are the same in both themes, and light enough for dark text.
// The hues of layers and causes follow the palette of Okabe and Ito, and changes run from blue to
// orange, so that readers with colour blindness can distinguish them.

import type { Cause, Layer } from "../../model/explanation.ts";

const LAYER_FILLS: Record<Layer, string> = {
  harness: "#7cc4ee",
  engine: "#f0a830",
  cluster: "#3dbb98",
  gc: "#d78fb7",
  native: "#ece27a",
  waiting: "#b9bfc6",
};

/** Spikes are thin and carry no text, so they need more contrast with the page. */
const CAUSE_FILLS: Record<Cause, string> = {
  core: "light-dark(#12876b,#35c79d)",
  gc: "light-dark(#c2589a,#f284b8)",
  sync: "light-dark(#0b62b5,#58a6f0)",
  stall: "light-dark(#d55e00,#ff9248)",
  queue: "light-dark(#4a3800,#f0e442)",
  unexplained: "light-dark(#8a929b,#7d868f)",
};

const CHANGE_FILLS = {
  "faster-3": "#4f9be0",
  "faster-2": "#8bbdea",
  "faster-1": "#bfdaf3",
  unchanged: "#dcdfe2",
  "slower-1": "#fbd9ae",
  "slower-2": "#f7ad62",
  "slower-3": "#ec7a2a",
};

export function buildExplanationStyle(): string {
  const listRules = (prefix: string, fills: Record<string, string>) =>
    Object.entries(fills).map(([name, fill]) => `.${prefix}${name}{--fill:${fill}}`);
  return [
    ...listRules("layer-", LAYER_FILLS),
    ...listRules("cause-", CAUSE_FILLS),
    ...listRules("", CHANGE_FILLS),
    RULES,
  ].join("\n");
}

const RULES = `
#explanations, section:has(.flame) { overflow-wrap: anywhere; }
#explanations .swatch, .flame .swatch, .layer-bar span { background: var(--fill); }
#explanations figure, .flame { margin: 18px 0; }
#explanations table { overflow-wrap: normal; }
#explanations .panel > h3 { margin-top: 18px; }
.layer-row {
  display: grid; grid-template-columns: minmax(0, 1fr) minmax(0, 4fr); gap: 2px 16px;
  margin-top: 10px; font-size: 13.5px;
}
.layer-bar { display: flex; height: 20px; }
.layer-bar span { box-shadow: inset -1px 0 var(--card); }
.layer-row small { display: block; font-size: 12.5px; }
table.functions { width: 100%; max-width: 900px; }
table.functions tbody th { white-space: normal; overflow-wrap: anywhere; }
table.functions tbody th { font-weight: 500; }
table.functions tbody th small { display: inline; padding-left: 8px; }
.flame select { max-width: min(26em, 70vw); }
.flame input[type=search] {
  font: inherit; color: var(--text); background: var(--card); width: 12em;
  border: 1px solid var(--line); border-radius: 5px; padding: 1px 6px;
}
.flame-matches, .flame-detail {
  font-size: 12.5px; max-width: none; min-height: 1.5em; margin: 4px 0;
}
.flame-detail { min-height: 3em; white-space: pre-line; }
.flame-frames { position: relative; overflow: hidden auto; max-height: 620px; }
.flame-frames button {
  position: absolute; height: 19px; padding: 0; border: 0; border-radius: 2px; cursor: pointer;
  font: 11.5px/19px system-ui, sans-serif; text-align: left; text-indent: 3px; white-space: nowrap;
  overflow: hidden; color: #14181c; background: var(--fill, #dcdfe2);
  box-shadow: inset -1px 0 var(--card);
}
.flame-frames .caller { font-style: italic; opacity: 0.7; }
.flame-frames.searched button:not(.match) { opacity: 0.35; }
.flame-frames .match { font-weight: 700; box-shadow: inset 0 0 0 1px #14181c; }
.flame-frames button:hover, .flame-frames button:focus-visible {
  outline: 2px solid #14181c; outline-offset: -2px;
}
.spike-body { display: grid; grid-template-columns: minmax(0, 1fr) 380px; gap: 8px 28px; }
.spike-plot {
  position: relative; height: 190px; margin: 18px 8px 26px 60px; cursor: pointer;
  font-size: 12px; color: var(--muted); white-space: nowrap;
}
.spike-plot:focus-visible { outline: 2px solid var(--accent); outline-offset: 2px; }
.spike-plot > * { position: absolute; }
.spike-plot i { bottom: 0; width: max(1.5px, 0.4%); min-height: 2px; background: var(--fill); }
.spike-plot i.selected::before {
  content: "▼"; position: absolute; bottom: 100%; left: 50%; translate: -50%;
  font: 10px/1.3 sans-serif; color: var(--text);
}
.spike-plot .grid { left: 0; right: 0; border-top: 1px solid var(--line); }
.spike-plot .y { right: calc(100% + 6px); translate: 0 50%; }
.spike-plot .x { top: calc(100% + 4px); }
.spike-body table { width: 100%; align-self: start; margin-top: 10px; }
.spike-body th { font-weight: 400; }
.spike-body th, table.functions tbody th { padding-left: 22px; }
#explanations th .swatch { margin-left: -17px; }
@media (max-width: 800px) {
  .layer-row, .spike-body { grid-template-columns: minmax(0, 1fr); }
  table.functions tbody th small { display: block; padding: 0; }
  table.functions th, table.functions td { padding: 5px 4px; }
  table.functions thead th { overflow-wrap: normal; }
  .flame-detail { min-height: 6em; }
}
@media print {
  .flame-frames { max-height: none; }
  .flame-detail { display: none; }
  .flame-frames, .layer-bar, .spike-plot { print-color-adjust: exact; }
}
`;
