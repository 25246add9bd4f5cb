// Builds `dist/`. npm runs this script before it packs or links the package, or installs it from a
// git URL. It is plain JavaScript, because the system's Node may be too old for TypeScript, and
// the packages that provide a newer Node may be missing.
//
// npm also runs it after `npm ci` or `npm install` in a clone. Nothing is built then, since
// ringbench runs from its sources there. It only checks that ringbench can run on this system.
//
// npm puts node_modules/.bin first on the PATH, so `node` is the Node that was just installed. If
// that cannot start, package.json runs this file with npm's own Node and `--node-failed`.
//
// It imports no other file of ringbench, which would be TypeScript, and so repeats the message of
// engines/storage/platform.ts and the version of engines/storage/node-version.ts.

import { spawnSync } from "node:child_process";
import { existsSync, writeSync } from "node:fs";
import { dirname } from "node:path";

const INSTALLED_NODE = "node_modules/.bin/node";
const NODE_VERSION_MIN = 26;

const {
  npm_command: command,
  npm_config_global: isGlobal,
  npm_config_local_prefix: project,
  npm_package_json: manifest,
} = process.env;

// Other package managers set other variables, so the package is built if in doubt.
const isOwnInstall =
  (command === "ci" || command === "install") &&
  isGlobal !== "true" &&
  manifest !== undefined &&
  project === dirname(manifest);

if (process.platform === "win32") {
  fail(
    "ENGINE_UNAVAILABLE: Windows is not supported; use WSL 2 (`wsl --install`), and install Node inside it",
  );
}
const node = findNode();
if (!isOwnInstall) build(node);

/** Returns the Node that runs ringbench here, or undefined if none is installed. */
function findNode() {
  if (!existsSync(INSTALLED_NODE)) return undefined;
  const attempt = spawnSync(INSTALLED_NODE, ["-e", "0"], { encoding: "utf8" });
  if (attempt.status === 0) return INSTALLED_NODE;
  // If the loader of a program is missing, BusyBox's sh and dash run the next `node` on the PATH.
  // That Node then runs this file and all other scripts, which is fine if it is new enough.
  const isReplaced =
    !process.argv.includes("--node-failed") &&
    Number.parseInt(process.versions.node, 10) >= NODE_VERSION_MIN;
  if (!isReplaced) {
    fail(`ENGINE_UNAVAILABLE: the Node that npm installed cannot start: ${explain(attempt)}`);
  }
  process.stderr.write(
    `ringbench: the Node that npm installed cannot start, so the system's Node ${process.versions.node} is used (docs/reference/platforms.md)\n`,
  );
  return process.execPath;
}

/** Returns the cause of a failed start, and the fix. */
function explain({ error, stderr, status, signal }) {
  const useOwnNode = `install Node ${NODE_VERSION_MIN} or later for this system and run \`npm ci --omit=dev\`, or use the container (docs/reference/platforms.md)`;
  // ENOENT for an existing program means that its loader is missing (execve(2)). With Alpine's
  // gcompat, musl's loader fails instead (https://github.com/FilenCloudDienste/filen-cli/issues/281).
  if (error?.code === "ENOENT" || /^Error (relocating|loading shared library) /m.test(stderr)) {
    return `it requires glibc, which this system does not have (Alpine uses musl); ${useOwnNode}`;
  }
  // Official binaries require libatomic since Node 25 (https://github.com/nodejs/node/pull/60484).
  if (stderr?.includes("libatomic.so")) {
    return "it requires libatomic; run `apt-get install libatomic1` (Debian, Ubuntu) or `dnf install libatomic` (Fedora, RHEL) as root, then `npm ci` again";
  }
  const firstLine = error?.message ?? stderr.trim().split("\n")[0];
  return `${firstLine || `it terminated with ${signal ?? `exit code ${status}`}`}; ${useOwnNode}`;
}

function build(node) {
  if (node === undefined || !existsSync("node_modules/typescript")) {
    fail(
      "cannot build the package without its development dependencies; run `npm ci` in a clone, then `npm pack` or `npm install --global .` there",
    );
  }
  const { status } = spawnSync(node, ["scripts/build.ts"], { stdio: "inherit" });
  process.exitCode = status ?? 1;
}

/** Prints one line and exits with code 1. */
function fail(message) {
  writeSync(process.stderr.fd, `ringbench: ${message}\n`);
  process.exit(1);
}
