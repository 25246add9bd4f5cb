// Prints the table of docs/results/costs.md that compares drivers with their native loops:
// `npm run -s drivers:overhead -- pebble fjall ./mine.so`.

import { measureInChild } from "../bench/run/driver-overheads.ts";
import { formatDigits, formatNanoseconds } from "../reports/format.ts";

const SIZES = { records: 500_000, valueBytes: 100, pairs: 15, loopNs: 5e7 };

console.log("| driver | get | put | scan of 50 | full scan, per record |\n|---|---|---|---|---|");
for (const engine of process.argv.slice(2)) {
  const costs = await measureInChild({ engine, settings: {}, dataParent: "results", ...SIZES });
  const cells = (["get", "put", "scan", "record"] as const).map((kind) => {
    const cost = costs?.[kind];
    if (cost === undefined) return "";
    const added = `${formatNanoseconds(cost.nativeNs)} + ${formatNanoseconds(cost.addedNs)}`;
    return `${formatDigits(cost.ratio)} (${added})`;
  });
  console.log(`| \`${engine}\` | ${cells.join(" | ")} |`);
}
