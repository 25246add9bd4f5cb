// The child process of cli-process.ts.

import { cli } from "../../cli/run-cli.ts";
import type { CliRequest, CliResponse } from "./cli-process.ts";

const respond = (response: CliResponse) => process.send!(response);

process.on("message", ({ argv, cwd, env }: CliRequest) => {
  process.chdir(cwd);
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, env);
  cli(...argv).then(
    (outcome) => respond({ outcome }),
    (error: unknown) => respond({ error }),
  );
});
