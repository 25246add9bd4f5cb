// Preloaded with `--import`, this makes a Linux process resemble the platform named in the
// environment variable IMITATED_PLATFORM. It overrides `process.platform`, and hides /proc, /sys
// and /dev/shm, which only Linux has.
//
// Only ringbench sees the other platform. Dependencies see the real one, since they use it to
// choose their native binaries. System calls remain those of Linux, so this does not test the other
// kernel.

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const LINUX_ONLY = /^\/(?:proc|sys|dev\/shm)(?:\/|$)/;
const PATH_FUNCTIONS = [
  ...["accessSync", "existsSync", "openSync", "readdirSync"],
  ...["readFileSync", "statfsSync", "statSync"],
] as const;

// TMPDIR is never hidden, because it may be inside /dev/shm.
const { IMITATED_PLATFORM: imitated, TMPDIR: tempDir } = process.env;

function isHidden(file: unknown): boolean {
  if (typeof file !== "string" || (tempDir !== undefined && file.startsWith(tempDir))) return false;
  return LINUX_ONLY.test(file);
}

const functions = fs as unknown as Record<string, (...args: unknown[]) => unknown>;
for (const name of PATH_FUNCTIONS) {
  const original = functions[name]!;
  functions[name] = (file, ...rest) => original(isHidden(file) ? `/hidden${file}` : file, ...rest);
}
syncBuiltinESMExports();

const real = process.platform;
Object.defineProperty(process, "platform", {
  get() {
    // The first three lines of the stack are the message, this getter, and its caller.
    const caller = new Error().stack?.split("\n")[2] ?? "";
    return /node_modules|[( ]node:/.test(caller) ? real : (imitated ?? real);
  },
});
