// Runs several ringbench commands in sequence, and prints their outputs as a JSON array. Each
// argument is one command line, as a JSON array. One process under strace is much cheaper than
// several.

import { cli } from "../../bench/cli/run-cli.ts";

const printed: string[] = [];
for (const argsJson of process.argv.slice(2)) {
  const { exit, out, err } = await cli(...(JSON.parse(argsJson) as string[]));
  if (exit !== 0) throw new Error(err);
  printed.push(out);
}
process.stdout.write(JSON.stringify(printed));
