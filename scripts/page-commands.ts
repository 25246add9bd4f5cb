// Finds the commands of a documentation page that measure and write a result.

export interface PageCommand {
  /** The heading above it. */
  readonly heading: string;
  /** The arguments of ringbench. */
  readonly words: readonly string[];
}

const MEASURING = ["engines", "choose", "quorum", "ycsb"];

/** Commands stand in indented lines, which go on after a backslash, and may end in a comment. */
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

/** What a machine has beside ringbench. */
export interface Programs {
  /** The folder of the rivals (docs/rivals.md); undefined if they are not built. */
  readonly rivals: string | undefined;
  readonly hasDbBench: boolean;
  /** The folder for stores that one command leaves to the next. */
  readonly dataDir: string;
}

/** The words for this machine, and the programs that are left out since it lacks them. */
export function fitted(given: readonly string[], { rivals, hasDbBench, dataDir }: Programs) {
  const words: string[] = [];
  const lacking = new Set<string>();
  for (let i = 0; i < given.length; i++) {
    const word = given[i]!;
    if (word === "--rival") {
      const command = given[++i]!;
      if (rivals === undefined) lacking.add("the rivals");
      else words.push(word, command.replace(/^\S*\//, `${rivals}/`));
    } else if (word.startsWith("--db-bench") && !hasDbBench) {
      lacking.add("db_bench");
      if (word !== "--db-bench") i++;
    } else if (given[i - 1] === "--dir") words.push(dataDir);
    else if (word !== "--json") words.push(word);
  }
  return { words, lacking: [...lacking] };
}
