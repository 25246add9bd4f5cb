// A child process that runs several commands, each in its own folder, and prints their outcomes as
// a JSON array. Its argument lists the commands as JSON.

import { type CliOutcome, cli } from "../bench/cli/run-cli.ts";

const outcomes: CliOutcome[] = [];
for (const { args, dir } of JSON.parse(process.argv[2]!) as { args: string[]; dir: string }[]) {
  process.chdir(dir);
  outcomes.push(await cli(...args));
}
process.stdout.write(JSON.stringify(outcomes));
