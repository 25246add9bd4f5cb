import { expect, test } from "vitest";
import { type LabelBox, placeLabels } from "../../../reports/page/client/place-labels.ts";
import { seededRandom } from "../fixture.ts";

const AREA = { left: 0, top: 0, right: 260, bottom: 200 };
const SIZE = { width: 60, height: 12, radius: 5 };

function areApart(a: LabelBox, b: LabelBox): boolean {
  return a.right <= b.left || b.right <= a.left || a.bottom <= b.top || b.bottom <= a.top;
}

test.each([1, 2, 3, 4, 5])("labels stay inside the plot and cover nothing (seed %i)", (seed) => {
  const random = seededRandom(seed);
  // Settings without stale reads share a column, and often their latency too.
  const anchors = Array.from({ length: 12 }, (_, i) => {
    if (i < 6) return { ...SIZE, x: 12, y: 20 + 60 * (i % 2) };
    return { ...SIZE, x: 100 + 155 * random(), y: 200 * random() };
  });
  const obstacle = { left: 0, right: 260, top: 50, bottom: 50 };
  const labels = placeLabels(anchors, AREA, [obstacle]).filter((label) => label !== undefined);
  expect(labels).toHaveLength(12);
  const markers = anchors.map(({ x, y }) => {
    return { left: x - 5, right: x + 5, top: y - 5, bottom: y + 5 };
  });
  for (const label of labels) {
    const others = [obstacle, ...markers, ...labels.filter((other) => other !== label)];
    expect(others.filter((other) => !areApart(label, other))).toEqual([]);
    expect(Math.min(label.left, label.top, 260 - label.right, 200 - label.bottom)).not.toBeLessThan(
      0,
    );
  }
});

test("the first label is level with its point, and labels without room are omitted", () => {
  const anchors = Array.from({ length: 3 }, () => ({ ...SIZE, x: 5, y: 6 }));
  const labels = placeLabels(anchors, { left: 0, top: 0, right: 80, bottom: 24 });
  expect(labels.map((label) => label?.top)).toEqual([0, 12, undefined]);
});
