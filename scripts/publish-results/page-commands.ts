// Finds the commands in a documentation page that run a benchmark and write a result.

import fs from "node:fs";

export interface PageCommand {
  /** The nearest heading above the command. */
  readonly heading: string;
  /** The arguments of ringbench. */
  readonly args: readonly string[];
}

/** The pages whose commands `results:publish` can run, relative to the repository. */
export const RESULT_PAGES = fs
  .globSync("docs/results/*.md", { cwd: new URL("../..", import.meta.url) })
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
      if (!BENCHMARK_COMMANDS.includes(args[0] ?? "")) return [];
      return [{ heading, args: args.filter((arg) => arg !== "--json") }];
    });
}
