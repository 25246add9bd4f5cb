// Places the labels of the points of a chart so that none covers a point or another label.
//
//  1. Labels are placed in the given order, so the important ones must come first.
//  2. Each takes the free position nearest to its point, on the right or the left of it. A position
//     counts as further away if the leader line to it would cross a point, a label or another line.
//  3. A label without a free position is omitted.

export interface LabelBox {
  readonly left: number;
  readonly top: number;
  readonly right: number;
  readonly bottom: number;
}

interface Pixel {
  readonly x: number;
  readonly y: number;
}

/** A point with the size of its label, in pixels. */
export interface LabelAnchor extends Pixel {
  readonly width: number;
  readonly height: number;
  /** The radius of the point's marker. */
  readonly radius: number;
}

export interface PlacedLabel extends LabelBox {
  /** The line from the point to the label; the label is next to the point if it is level. */
  readonly leader: readonly [from: Pixel, to: Pixel];
}

const LABEL_GAPS_PX = [4, 16, 32, 56];
const LABEL_STEP_PX = 3;
const CROSSING_COST_PX = 80;
const SAME_SPOT_PX = 8;
const MARKER_COST_PX = 25;
/** Text is read from the left, so a label on the right of its point is easier to match. */
const LEFT_SIDE_COST_PX = 6;

/**
 * @param obstacles other things that a label must not cover
 * @returns for each anchor its label, or undefined if it has no room.
 */
export function placeLabels(
  anchors: readonly LabelAnchor[],
  area: LabelBox,
  obstacles: readonly LabelBox[] = [],
): (PlacedLabel | undefined)[] {
  const markers = anchors.map(({ x, y, radius }) => {
    return { left: x - radius, right: x + radius, top: y - radius, bottom: y + radius };
  });
  const placed: PlacedLabel[] = [];
  return anchors.map((anchor, index) => {
    const taken = [...obstacles, ...markers, ...placed];
    const otherMarkers = markers.filter((box) => !doBoxesOverlap(box, markers[index]!));
    let best: { label: PlacedLabel; cost: number } | undefined;
    for (const label of listLabelPositions(anchor, area)) {
      if (taken.some((box) => doBoxesOverlap(box, label))) continue;
      const cost = computeLabelCost(label, placed, otherMarkers);
      if (best === undefined || cost < best.cost) best = { label, cost };
    }
    if (best !== undefined) placed.push(best.label);
    return best?.label;
  });
}

function* listLabelPositions(anchor: LabelAnchor, area: LabelBox): Generator<PlacedLabel> {
  const { x, y, width, height, radius } = anchor;
  const stepsUp = Math.floor((y - height / 2 - area.top) / LABEL_STEP_PX);
  const stepsDown = Math.floor((area.bottom - height / 2 - y) / LABEL_STEP_PX);
  for (let step = -stepsUp; step <= stepsDown; step++) {
    const middle = y + step * LABEL_STEP_PX;
    for (const gap of LABEL_GAPS_PX) {
      for (const side of [1, -1]) {
        const edge = x + side * (radius + gap);
        const left = side > 0 ? edge : edge - width;
        if (left < area.left || left + width > area.right) continue;
        const box = { left, right: left + width, top: middle - height / 2 };
        yield { ...box, bottom: box.top + height, leader: [anchor, { x: edge, y: middle }] };
      }
    }
  }
}

function computeLabelCost(
  label: PlacedLabel,
  placed: readonly PlacedLabel[],
  markers: readonly LabelBox[],
): number {
  const [from, to] = label.leader;
  const crossings = placed.filter((other) => {
    // Lines from points whose markers overlap cross below those markers, where nobody sees it.
    const [start] = other.leader;
    const isSameSpot = Math.hypot(start.x - from.x, start.y - from.y) < SAME_SPOT_PX;
    return (
      (!isSameSpot && doLinesCross(label.leader, other.leader)) ||
      doesLineCrossBox(label.leader, other) ||
      doesLineCrossBox(other.leader, label)
    );
  });
  const hits = markers.filter((box) => doesLineCrossBox(label.leader, box));
  const crossingCost = CROSSING_COST_PX * crossings.length + MARKER_COST_PX * hits.length;
  const sideCost = to.x < from.x ? LEFT_SIDE_COST_PX : 0;
  return Math.hypot(to.x - from.x, to.y - from.y) + sideCost + crossingCost;
}

function doBoxesOverlap(a: LabelBox, b: LabelBox): boolean {
  return a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
}

/** A line that passes through a box crosses one of its diagonals. */
function doesLineCrossBox(line: readonly Pixel[], { left, top, right, bottom }: LabelBox): boolean {
  const crossesDiagonal = (leftY: number, rightY: number) => {
    return doLinesCross(line, [
      { x: left, y: leftY },
      { x: right, y: rightY },
    ]);
  };
  return crossesDiagonal(top, bottom) || crossesDiagonal(bottom, top);
}

/** Two segments cross if the ends of each lie on opposite sides of the other. */
function doLinesCross(first: readonly Pixel[], second: readonly Pixel[]): boolean {
  const separates = ([a, b]: readonly Pixel[], ends: readonly Pixel[]) => {
    const [p, q] = ends.map(({ x, y }) => (b!.x - a!.x) * (y - a!.y) - (b!.y - a!.y) * (x - a!.x));
    return p! * q! < 0;
  };
  return separates(first, second) && separates(second, first);
}
