// Builds `dist/`. npm runs this script before it packs or links the package, or installs it from a
// git URL. It also runs it after `npm ci` or `npm install` in a clone. Nothing is built then, since
// ringbench runs from its sources there.
//
// It is plain JavaScript, so that a Node without TypeScript can say that it is too old, and
// therefore repeats the message of engines/storage/platform.ts. Any other Node may install and
// build: a CI job often does that with its own Node, and runs ringbench with a newer one.

import { spawnSync } from "node:child_process";
import { existsSync, writeSync } from "node:fs";
import { dirname } from "node:path";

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
if (!isOwnInstall) build();

function build() {
  if (!process.features.typescript) {
    const advice = "install a newer Node, and put it first on the PATH";
    fail(`requires Node 26.10 or later, found ${process.versions.node}; ${advice}`);
  }
  if (!existsSync("node_modules/typescript")) {
    fail(
      "cannot build the package without its development dependencies; run `npm ci` in a clone, then `npm pack` or `npm install --global .` there",
    );
  }
  const { status } = spawnSync(process.execPath, ["scripts/build.ts"], { stdio: "inherit" });
  process.exitCode = status ?? 1;
}

/** Prints one line and exits with code 1. */
function fail(message) {
  writeSync(process.stderr.fd, `ringbench: ${message}\n`);
  process.exit(1);
}
