// Tests the `prepare` script of package.json when the Node that `npm ci` installed cannot start. A
// shell script stands in for that Node, and prints the dynamic loader's error for such a system.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { newDir } from "../bench/cli/new-dir.ts";
import { findOlderNode } from "../skips/skips.ts";

/** Creates a clone whose only installed package is a `node` script with the given contents. */
function createCloneWithNode(nodeScript: string): string {
  const dir = fs.realpathSync(newDir());
  for (const file of ["package.json", "scripts/prepare.js"]) fs.cpSync(file, path.join(dir, file));
  fs.mkdirSync(path.join(dir, "node_modules/.bin"), { recursive: true });
  fs.writeFileSync(path.join(dir, "node_modules/.bin/node"), nodeScript, { mode: 0o755 });
  return dir;
}

/** Runs a shell command with the variables that `npm ci` sets. Returns only ringbench's lines. */
function runAsNpm(dir: string, command: string, npmNode = process.execPath) {
  const env = {
    PATH: path.join(dir, "node_modules/.bin"),
    npm_command: "ci",
    npm_config_local_prefix: dir,
    npm_node_execpath: npmNode,
    npm_package_json: path.join(dir, "package.json"),
  };
  const { status, stderr } = spawnSync(command, { cwd: dir, env, shell: true, encoding: "utf8" });
  return { status, lines: stderr.split("\n").filter((line) => line.startsWith("ringbench: ")) };
}

const PREPARE: string = JSON.parse(fs.readFileSync("package.json", "utf8")).scripts.prepare;
const makeFailingScript = (message: string) => `#!/bin/sh\necho "${message}" >&2\nexit 127\n`;
const NO_LIBATOMIC = makeFailingScript(
  "node: error while loading shared libraries: libatomic.so.1: cannot open shared object file",
);
/** Running this fails with ENOENT, as a glibc binary does on Alpine. */
const NO_LOADER = "#!/no/such/ld-linux.so\n";
const NEEDS_GLIBC = /requires glibc.*Alpine.*install Node 26 or later .*`npm ci --omit=dev`/;

test.each([
  ["without libatomic", NO_LIBATOMIC, /requires libatomic; .*apt-get install libatomic1/],
  ["on Alpine", NO_LOADER, NEEDS_GLIBC],
  [
    "on Alpine with gcompat",
    makeFailingScript("Error loading shared library libatomic.so.1: No such file or directory"),
    NEEDS_GLIBC,
  ],
  [
    "with an old glibc",
    makeFailingScript("node: libc.so.6: version GLIBC_2.28 not found"),
    /version GLIBC_2\.28 not found; install Node 26 or later/,
  ],
  ["after a crash", "#!/bin/sh\nkill -KILL $$\n", /it terminated with SIGKILL; install Node 26/],
])("npm ci fails %s, with the cause and the fix", (_, nodeScript, advice) => {
  const { status, lines } = runAsNpm(createCloneWithNode(nodeScript), PREPARE);
  expect({ status, lines }).toEqual({ status: 1, lines: [expect.stringMatching(advice)] });
  expect(lines[0]).toContain("ENGINE_UNAVAILABLE: the Node that npm installed cannot start");
});

test("npm ci prints nothing if the installed Node starts", () => {
  const dir = createCloneWithNode(`#!/bin/sh\nexec "${process.execPath}" "$@"\n`);
  expect(runAsNpm(dir, PREPARE)).toEqual({ status: 0, lines: [] });
});

// Alpine's shell skips a program without a loader, so the system's Node runs the script.
const BY_SYSTEM_NODE = '"$npm_node_execpath" scripts/prepare.js';

test("a recent system Node is used if the installed one cannot start", () => {
  expect(runAsNpm(createCloneWithNode(NO_LOADER), BY_SYSTEM_NODE)).toEqual({
    status: 0,
    lines: [expect.stringContaining(`so the system's Node ${process.versions.node} is used`)],
  });
});

const older = findOlderNode(process.env);
test.skipIf(older === undefined)(
  "an old system Node is not used as a fallback (needs an older Node)",
  () => {
    expect(runAsNpm(createCloneWithNode(NO_LOADER), BY_SYSTEM_NODE, older)).toEqual({
      status: 1,
      lines: [expect.stringMatching(NEEDS_GLIBC)],
    });
  },
);
