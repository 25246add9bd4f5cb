// Runs Node as if on another platform (`imitate.ts`).

import { spawnSync } from "node:child_process";
import path from "node:path";

const PRELOAD = new URL("./imitate.ts", import.meta.url).href;
export const MAIN = path.resolve("bench/cli/main.ts");

/** Runs Node with the imitated platform, which its child processes inherit. */
export function runImitated(
  platform: NodeJS.Platform,
  cwd: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>> = {},
) {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd,
    encoding: "utf8",
    env: {
      ...process.env,
      NODE_OPTIONS: `--import=${PRELOAD}`,
      IMITATED_PLATFORM: platform,
      ...variables,
    },
  });
  return { exit: status, out: stdout, err: stderr };
}
