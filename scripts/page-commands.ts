// Finds the commands in a documentation page that run a benchmark and write a result.

import fs from "node:fs";

export interface PageCommand {
  /** The nearest heading above the command. */
  readonly heading: string;
  /** The arguments of ringbench. */
  readonly args: readonly string[];
}

/** The pages whose commands `results:publish` runs, relative to the root of the repository. */
export const RESULT_PAGES = fs
  .globSync("docs/results/*.md", { cwd: new URL("..", import.meta.url) })
  .sort();

const BENCHMARK_COMMANDS = ["engines", "choose", "quorum", "ycsb"];

/** Commands are indented lines, which continue after a backslash and may end in a comment. */
export function findPageCommands(page: string): PageCommand[] {
  let heading = "";
  return page
    .replaceAll(/\\\n\s*/g, "")
    .split("\n")
    .flatMap((line) => {
      heading = /^#+ (.*)/.exec(line)?.[1] ?? heading;
      const text = /^ {4}ringbench ([^#]*)/.exec(line)?.[1] ?? "";
      const args = [...text.matchAll(/"([^"]*)"|\S+/g)].map(([all, quoted]) => quoted ?? all);
      // The fault suite writes faults.json, which cannot be published.
      if (text.includes("--suite faults")) return [];
      return BENCHMARK_COMMANDS.includes(args[0] ?? "") ? [{ heading, args }] : [];
    });
}

/** The optional programs and the data folder of this machine. */
export interface Programs {
  /**
   * The folder of the "rivals": third-party benchmark programs with db_bench's interface
   * (docs/guides/rivals.md). Undefined if they are not built.
   */
  readonly rivals: string | undefined;
  readonly hasDbBench: boolean;
  /** The folder for stores that one command creates and the next one reuses. */
  readonly dataDir: string;
}

/**
 * Adapts the arguments to this machine, and lists the programs omitted because they are missing.
 */
export function adaptToMachine(
  original: readonly string[],
  { rivals, hasDbBench, dataDir }: Programs,
) {
  const args: string[] = [];
  const missing = new Set<string>();
  for (let i = 0; i < original.length; i++) {
    const arg = original[i]!;
    if (arg === "--rival") {
      const command = original[++i]!;
      if (rivals === undefined) missing.add("the rival programs");
      else args.push(arg, command.replace(/^\S*\//, `${rivals}/`));
    } else if (arg.startsWith("--db-bench") && !hasDbBench) {
      missing.add("db_bench");
      if (arg !== "--db-bench") i++;
    } else if (original[i - 1] === "--dir") args.push(dataDir);
    else if (arg !== "--json") args.push(arg);
  }
  return { args, missing: [...missing] };
}
