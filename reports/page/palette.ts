// Colours of engines. An engine has the same colour in every report, on screen and on paper.
//
// Every colour has a contrast of at least 3 to 1 with the background of its theme (WCAG 2.2,
// 1.4.11), and neighbours in the list differ in lightness as well as in hue, for readers with
// colour blindness.

export interface Colour {
  readonly light: string;
  readonly dark: string;
}

export const CHART_BACKGROUND: Colour = { light: "#ffffff", dark: "#1b1f24" };

/**
 * The colours of stores; a "slot" is an index into this list. With more stores than slots, the
 * colours are reused from the first.
 */
export const PALETTE: readonly Colour[] = [
  { light: "#0b62b5", dark: "#58a6f0" },
  { light: "#d9620a", dark: "#ff9248" },
  { light: "#12876b", dark: "#35c79d" },
  { light: "#7a3fb0", dark: "#bf94f2" },
  { light: "#9a6a00", dark: "#e8bd45" },
  { light: "#c2387f", dark: "#f284b8" },
  { light: "#0d8299", dark: "#4fd0e6" },
  { light: "#6b7178", dark: "#a3abb5" },
  { light: "#a81e2c", dark: "#f4626d" },
  { light: "#5d7a12", dark: "#b3d553" },
  { light: "#34408f", dark: "#8f9cff" },
  { light: "#7b4a2a", dark: "#cf9a72" },
];

/**
 * Colours of events by kind; others are grey. Kinds also differ in shape and have their
 * own lanes, so nothing depends on colour alone.
 */
export const EVENT_COLOURS: Readonly<Record<string, Colour>> = {
  flush: { light: "#0a6ebd", dark: "#5bb0f5" },
  compaction: { light: "#a85a00", dark: "#f0a04b" },
  merge: { light: "#7a3fb0", dark: "#c79bf5" },
  snapshot: { light: "#12796a", dark: "#45c9a5" },
  stall: { light: "#c4161c", dark: "#ff7b7b" },
  fault: { light: "#1c2126", dark: "#e4e8ec" },
  "node-away": { light: "#8a2f6b", dark: "#e08ac0" },
};
