// Finds the commands in a documentation page that run a benchmark and write a result.

export interface PageCommand {
  /** The nearest heading above the command. */
  readonly heading: string;
  /** The arguments of ringbench. */
  readonly words: readonly string[];
}

const MEASURING = ["engines", "choose", "quorum", "ycsb"];

/** Commands are indented lines, which continue after a backslash and may end in a comment. */
export function commandsIn(page: string): PageCommand[] {
  let heading = "";
  return page
    .replaceAll(/\\\n\s*/g, "")
    .split("\n")
    .flatMap((line) => {
      heading = /^#+ (.*)/.exec(line)?.[1] ?? heading;
      const text = /^ {4}npm run -s ringbench -- ([^#]*)/.exec(line)?.[1] ?? "";
      const words = [...text.matchAll(/"([^"]*)"|\S+/g)].map(([all, quoted]) => quoted ?? all);
      return MEASURING.includes(words[0] ?? "") ? [{ heading, words }] : [];
    });
}

/** The optional programs and the data folder of this machine. */
export interface Programs {
  /** The folder of the third-party benchmark programs (docs/rivals.md); undefined if not built. */
  readonly rivals: string | undefined;
  readonly hasDbBench: boolean;
  /** The folder for stores that one command creates and the next one reuses. */
  readonly dataDir: string;
}

/**
 * Adapts the arguments to this machine, and lists the programs omitted because they are missing.
 */
export function fitted(given: readonly string[], { rivals, hasDbBench, dataDir }: Programs) {
  const words: string[] = [];
  const lacking = new Set<string>();
  for (let i = 0; i < given.length; i++) {
    const word = given[i]!;
    if (word === "--rival") {
      const command = given[++i]!;
      if (rivals === undefined) lacking.add("the rival programs");
      else words.push(word, command.replace(/^\S*\//, `${rivals}/`));
    } else if (word.startsWith("--db-bench") && !hasDbBench) {
      lacking.add("db_bench");
      if (word !== "--db-bench") i++;
    } else if (given[i - 1] === "--dir") words.push(dataDir);
    else if (word !== "--json") words.push(word);
  }
  return { args: words, missing: [...lacking] };
}
