import { describe, expect, test } from "vitest";
import { assignSlots } from "../../../reports/analysis/colour-slots.ts";
import { createChartTheme } from "../../../reports/page/page.ts";
import { CHART_BACKGROUND, EVENT_COLOURS, PALETTE } from "../../../reports/page/palette.ts";

/** Returns the relative luminance as defined by WCAG 2.2. */
function computeLuminance(hex: string): number {
  const parts = [1, 3, 5].map((at) => Number.parseInt(hex.slice(at, at + 2), 16) / 255);
  const [r, g, b] = parts.map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4));
  return 0.2126 * r! + 0.7152 * g! + 0.0722 * b!;
}

function computeContrast(a: string, b: string): number {
  const [dark, light] = [computeLuminance(a), computeLuminance(b)].sort((x, y) => x - y);
  return (light! + 0.05) / (dark! + 0.05);
}

describe.each(["light", "dark"] as const)("the %s palette", (theme) => {
  test("has a contrast ratio of at least 3 against its background", () => {
    const muted = { light: createChartTheme("light").muted, dark: createChartTheme("dark").muted };
    for (const colour of [...PALETTE, ...Object.values(EVENT_COLOURS), muted]) {
      const found = computeContrast(colour[theme], CHART_BACKGROUND[theme]);
      expect(found, colour[theme]).toBeGreaterThanOrEqual(3);
    }
  });

  test("has no duplicate colours", () => {
    expect(new Set(PALETTE.map((colour) => colour[theme])).size).toBe(PALETTE.length);
  });
});

describe("assignSlots", () => {
  test("gives a built-in engine the same colour, whichever stores are shown with it", () => {
    const [first] = assignSlots(["lmdb"]);
    expect(assignSlots(["mine", "hashlog", "lmdb"])[2]).toBe(first);
    expect(assignSlots(["hashlog"])).toEqual([0]);
  });

  test("gives distinct colours, and prefers unreserved ones for unknown stores", () => {
    const names = ["a", "b", "hashlog", "memory", "hashlog", "memory", "toString"];
    const slots = assignSlots(names);
    expect(new Set(slots).size).toBe(names.length);
    expect(slots[2]).toBe(0);
    expect(assignSlots(["a", "b", "c", "d"]).every((slot) => slot >= 8)).toBe(true);
  });

  test("reuses colours once the palette is exhausted", () => {
    const slots = assignSlots(Array.from({ length: 30 }, (_, i) => `engine-${i}`));
    expect(new Set(slots.slice(0, PALETTE.length)).size).toBe(PALETTE.length);
    for (const slot of slots) expect(PALETTE[slot]).toBeDefined();
  });
});

test("the palette has a colour for each slot", () => {
  const slots = assignSlots(Array.from({ length: 30 }, (_, i) => `engine ${i}`));
  expect(new Set(slots).size).toBe(PALETTE.length);
});
