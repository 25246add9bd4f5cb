// `ringbench generate`: counts how often a generator draws each item.

import { Command } from "commander";
import type { GenerateDocument } from "../../../reports/model/commands/generate.ts";
import { countDraws, DISTRIBUTIONS } from "../../../workloads/generators/draw-counts.ts";
import type { CliContext } from "../../cli/context.ts";
import { parseCount, parseNumber } from "../../spec/numbers.ts";
import { type Exit, parseChoice } from "../../system/usage.ts";

const EXAMPLE = `
Examples:
  $ ringbench generate --distribution zipfian --items 1000 --count 1e6
  $ ringbench generate --distribution scrambled --items 1000 --count 2000000 --seed 1 --json`;

/** Number of table rows without --json. */
const TABLE_ROWS = 20;

interface GenerateFlags {
  readonly distribution: string;
  readonly items: string;
  readonly count: string;
  readonly seed: string;
  readonly theta?: string;
  readonly json?: true;
}

export function createGenerateCommand(context: CliContext, _done: (exit: Exit) => void): Command {
  return new Command("generate")
    .requiredOption("--distribution <name>", DISTRIBUTIONS.join(", "))
    .option("--items <n>", "number of distinct items", "1000")
    .option("--count <n>", "number of draws", "1000000")
    .option("--seed <n>", "random seed", "1")
    .option("--theta <x>", "exponent of zipfian, scrambled and latest (default 0.99)")
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action((flags: GenerateFlags) => {
      const distribution = parseChoice("distribution", flags.distribution, DISTRIBUTIONS);
      const items = parseCount("--items", flags.items, { min: 1 });
      const count = parseCount("--count", flags.count, { min: 0 });
      const seed = parseCount("--seed", flags.seed, { min: 0 });
      const theta =
        flags.theta === undefined
          ? {}
          : { theta: parseNumber("--theta", flags.theta, { min: Number.MIN_VALUE }) };
      const counts = countDraws({ distribution, items, count, seed, ...theta });
      const document: GenerateDocument = { distribution, items, seed, ...theta, counts };
      context.out(flags.json ? `${JSON.stringify(document)}\n` : formatCounts(counts, count));
    });
}

function formatCounts(counts: readonly number[], total: number): string {
  const order = counts.map((count, item) => ({ item, count }));
  order.sort((a, b) => b.count - a.count || a.item - b.item);
  const drawn = order.filter(({ count }) => count > 0).length;
  const rows = order.slice(0, TABLE_ROWS).map(({ item, count }) => {
    const share = total > 0 ? ((100 * count) / total).toFixed(3) : "0";
    return `${String(item).padStart(10)} ${String(count).padStart(12)} ${share.padStart(8)} %`;
  });
  const more = counts.length > TABLE_ROWS ? `\n${counts.length - TABLE_ROWS} more` : "";
  const head = `${"item".padStart(10)} ${"draws".padStart(12)} ${"share".padStart(10)}`;
  return `${head}\n${rows.join("\n")}${more}\n${drawn} of ${counts.length} items were drawn\n`;
}
