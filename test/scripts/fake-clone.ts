// A clone with the real launcher and installer, but with stand-ins for npm and for the program.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { onTestFinished } from "vitest";

export const PACKAGES = {
  "node_modules/zod": { version: "1.0.0" },
  "node_modules/vitest": { version: "1.0.0", dev: true },
};
const OTHER_PLATFORM = { "node_modules/fsevents": { version: "1.0.0", optional: true } };

/** Installs `installed.json`, and prints to both streams, as npm does. */
const NPM = `#!/bin/sh
echo "$*" >> npm.log
echo "output of npm"
[ -z "$NPM_FAILS" ] || exit 1
mkdir -p node_modules/zod node_modules/vitest
cp installed.json node_modules/.package-lock.json
`;

const PROGRAM = `
const { RINGBENCH_LAUNCHER: launcher, PATH } = process.env;
const { pid, argv } = process;
const args = argv.slice(2);
console.log(JSON.stringify({ args, cwd: process.cwd(), pid, launcher, PATH }));
process.exitCode = 2;
`;

/** Creates the clone in a folder with a space in its name, which is removed after the test. */
export function createFakeClone() {
  const dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-clone-")));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  const root = path.join(dir, "my clone");
  const write = (file: string, content: string | object) => {
    fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    const text = typeof content === "string" ? content : JSON.stringify(content);
    fs.writeFileSync(path.join(root, file), text);
  };
  for (const file of ["bin/ringbench", "scripts/launch.js", "scripts/install-packages.js"]) {
    fs.cpSync(file, path.join(root, file));
  }
  write("package.json", { type: "module" });
  write("package-lock.json", { packages: { "": {}, ...PACKAGES, ...OTHER_PLATFORM } });
  write("installed.json", { packages: PACKAGES });
  write("bench/cli/main.ts", PROGRAM);
  write("npm.log", "");
  write("tools/npm", NPM);
  fs.chmodSync(path.join(root, "tools/npm"), 0o755);
  fs.symlinkSync(process.execPath, path.join(root, "tools/node"));
  const env = { PATH: `${root}/tools:/usr/bin:/bin` };
  const listNpmCalls = () => fs.readFileSync(`${root}/npm.log`, "utf8").split("\n").slice(0, -1);
  return { dir, root, env, write, listNpmCalls };
}
