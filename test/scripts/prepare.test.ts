// Tests the script that npm runs before it packs, links or installs the package. It runs in a
// folder without node_modules, with the environment variables that npm sets.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";

let checkout = "";

beforeAll(() => {
  checkout = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-prepare-")));
  for (const file of ["package.json", "scripts/prepare.js"]) {
    fs.cpSync(file, path.join(checkout, file));
  }
});
afterAll(() => fs.rmSync(checkout, { recursive: true }));

function runPrepare(command: string, project: string, isGlobal: boolean, NODE_OPTIONS = "") {
  const env = {
    PATH: process.env.PATH,
    NODE_OPTIONS,
    npm_command: command,
    npm_config_local_prefix: project,
    npm_package_json: path.join(checkout, "package.json"),
    ...(isGlobal && { npm_config_global: "true" }),
  };
  const script = path.join("scripts", "prepare.js");
  const ended = spawnSync(process.execPath, [script], { cwd: checkout, env, encoding: "utf8" });
  return { status: ended.status, output: ended.stdout + ended.stderr };
}

test.each(["ci", "install"])("npm %s in the checkout builds nothing", (command) => {
  expect(runPrepare(command, checkout, false)).toEqual({ status: 0, output: "" });
});

test.each([
  ["npm pack", "pack", "", false],
  ["npm install in another project", "install", "other", false],
  ["npm ci in another project", "ci", "other", false],
  ["npm install --global", "install", "", true],
])("%s fails instead of producing a package without its build", (_, command, project, isGlobal) => {
  const { status, output } = runPrepare(command, path.join(checkout, project), isGlobal);
  expect(status).toBe(1);
  expect(output).toMatch(/^ringbench: .* without its development dependencies; run `npm ci` .*\n$/);
});

test("a Node that cannot run the build names the required version", () => {
  const { status, output } = runPrepare("pack", checkout, false, "--no-strip-types");
  const required = JSON.parse(fs.readFileSync("package.json", "utf8")).engines.node.slice(2);
  expect(status).toBe(1);
  expect(output).toMatch(new RegExp(`^ringbench: requires Node ${required} or later, .*\\n$`));
});

test("the real npm pack fails with the message and no stack trace", () => {
  const env = { ...process.env, npm_config_loglevel: "error" };
  const { status, stdout, stderr } = spawnSync("npm", ["pack"], {
    cwd: checkout,
    env,
    encoding: "utf8",
  });
  expect(status).toBe(1);
  expect(stdout + stderr).toContain("without its development dependencies");
  expect(stdout + stderr).not.toMatch(/^\s+at /m);
  expect(fs.readdirSync(checkout)).toEqual(["package.json", "scripts"]);
});
