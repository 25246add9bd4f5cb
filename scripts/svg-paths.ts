// Shortens the paths of an SVG chart that is kept in the repository.

const POLYLINE = /M-?[\d.]+ -?[\d.]+(?:L-?[\d.]+ -?[\d.]+)+/g;

const round = (pixels: number) => Number(pixels.toFixed(1));

/** The steps are taken between rounded points, so that rounding errors do not add up. */
function formatRelative(polyline: string): string {
  const numbers = polyline.slice(1).split(/[ L]/).map(Number);
  const steps = numbers.slice(2).map((number, i) => round(number - numbers[i]!));
  return `M${numbers[0]} ${numbers[1]}l${steps.join(" ")}`;
}

/** Rounds the points to a tenth of a pixel, and gives those of straight lines as steps. */
export function shortenPaths(svg: string): string {
  return svg.replaceAll(/ d="[^"]*"/g, (path) => {
    return path
      .replaceAll(/\d+\.\d+/g, (number) => `${round(Number(number))}`)
      .replaceAll(POLYLINE, formatRelative);
  });
}
