// Tests the starter projects as a new user gets them. Each is generated from the tarball,
// committed, cloned, and then run with the steps of its own CI workflow.

import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, test } from "vitest";
import { parse } from "yaml";
import { installNpm, NPM_VERSIONS, readCommands } from "./support/npm-versions.ts";
import { copyTarball } from "./support/tarball.ts";
import { readText } from "./tidy/checkout.ts";

let tempDir: string;

/** Returns the environment of a user's shell, without the test runner's variables. */
function createUserEnvironment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) =>
      !/^npm_(lifecycle|package|command|execpath|node|config_local_prefix)/i.test(name) &&
      !/^(VITEST|NODE_OPTIONS|NODE_PATH|INIT_CWD|RINGBENCH_|GITHUB_|GIT_|FORCE_COLOR)/.test(name),
  );
  const folders = (process.env.PATH ?? "").split(path.delimiter);
  return {
    ...Object.fromEntries(inherited),
    PATH: folders.filter((folder) => !/node_modules|node-gyp-bin/.test(folder)).join(":"),
    npm_config_prefer_offline: "true",
    npm_config_audit: "false",
  };
}

/** Returns the standard output of a command; a failure has both streams and the exit code. */
async function shell(cwd: string, command: string, env = createUserEnvironment()): Promise<string> {
  const options = { cwd, env };
  return (await promisify(execFile)("sh", ["-ec", command], options)).stdout;
}

const COMMIT =
  "git add -A; git -c user.name=a -c user.email=a@example.org -c commit.gpgsign=false commit -qm a";
const LOCK = "npm install --package-lock-only";

function runRingbenchNew(cwd: string, args: string): Promise<string> {
  const bin = path.join(tempDir, "node_modules", ".bin");
  return shell(cwd, `"${process.execPath}" "${bin}/ringbench" new ${args}`);
}

interface Step {
  readonly run?: string;
  readonly "working-directory"?: string;
}

/** Runs the commands of the only workflow in a fresh clone; returns the clone and the output. */
async function runWorkflow(repository: string): Promise<{ clone: string; out: string }> {
  const clone = `${repository}-clone`;
  await shell(tempDir, `git clone -q "${repository}" "${clone}"`);
  const folder = path.join(clone, ".github", "workflows");
  const { jobs } = parse(fs.readFileSync(path.join(folder, fs.readdirSync(folder)[0]!), "utf8"));
  let out = "";
  for (const step of Object.values<{ steps: Step[] }>(jobs).flatMap(({ steps }) => steps)) {
    if (step.run) out += await shell(path.join(clone, step["working-directory"] ?? ""), step.run);
  }
  return { clone, out };
}

function edit(file: string, ...changes: (readonly [string, string])[]): void {
  let text = fs.readFileSync(file, "utf8");
  for (const [before, after] of changes) {
    if (!text.includes(before)) throw new Error(`${file} does not contain ${before}`);
    text = text.replace(before, after);
  }
  fs.writeFileSync(file, text);
}

const STORE = `exports.Store = class extends Map {
  get(key) {
    return super.get(key);
  }
};
`;
/** Makes a read take a millisecond instead of a microsecond. */
const SLOWDOWN = "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);";

const isInstallEnabled = process.env.RINGBENCH_INSTALL === "1";

/** Each test installs packages three times, concurrently with all other tests. */
const LONG_TIMEOUT = { timeout: 1_800_000 };

describe.skipIf(!isInstallEnabled)(
  "starters from the tarball (RINGBENCH_INSTALL)",
  LONG_TIMEOUT,
  () => {
    beforeAll(async () => {
      tempDir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-starters-"));
      await copyTarball(tempDir, createUserEnvironment());
      await shell(tempDir, "echo {} > package.json; npm install --omit=optional ./ringbench-*.tgz");
      // The projects must not depend on the tarball's original location.
      await shell(tempDir, "mkdir packed; mv ringbench-*.tgz packed");
    });
    afterAll(() => fs.rmSync(tempDir, { recursive: true, force: true }));

    test.concurrent("the engine starter passes its CI and writes a report", async ({ expect }) => {
      await runRingbenchNew(tempDir, "engine mine");
      const dir = path.join(tempDir, "mine");
      edit(path.join(dir, "package.json"), ["ringbench start", "ringbench start --seconds 1"]);
      await shell(dir, `${LOCK}; git init -q; ${COMMIT}`);
      const { clone, out } = await runWorkflow(dir);
      expect(out).toMatch(/^mine conforms: .*--suite faults.*^Why they differ/ms);
      const [report] = fs.globSync("results/*/report.html", { cwd: clone });
      expect(fs.readFileSync(path.join(clone, report!), "utf8")).toContain("mine");
      expect(await shell(clone, "npm run grid -- --time 0.2s")).toMatch(/^mine +ONE /m);
      expect(await shell(clone, "git status --porcelain")).toBe("");

      // A gate in this project uses the ringbench that is installed there.
      await runRingbenchNew(clone, "gate . --engine src/engine.ts");
      expect(await shell(path.join(clone, "perf-gate"), "npm run gate -- --help")).toContain(
        "--base",
      );

      // The CommonJS starter has the same dependencies, so reuse the installed ones.
      await runRingbenchNew(tempDir, "engine common --type commonjs");
      const common = path.join(tempDir, "common");
      fs.renameSync(path.join(clone, "node_modules"), path.join(common, "node_modules"));
      expect(await shell(common, "npm test -- --filter basics")).toMatch(/^pass .*basics/m);
      expect(fs.readFileSync(path.join(common, "dist", "engine.js"), "utf8")).toContain("require(");
    });

    const withEachNpm = test.skipIf(process.env.RINGBENCH_NIGHTLY !== "1").for(NPM_VERSIONS);

    withEachNpm("nightly: the manual's commands work with npm %i", async (npm, { expect }) => {
      // Use a separate directory, or npx would find the ringbench installed for the other tests.
      const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-manual-"));
      try {
        fs.cpSync(path.join(tempDir, "packed"), dir, { recursive: true });
        const env = await installNpm(npm, path.join(dir, "npm"), createUserEnvironment());
        const commands = readCommands(
          readText("docs/extend/starting-a-project.md"),
          "## An engine",
        );
        expect(await shell(dir, commands.join("\n"), env)).toMatch(/^mine conforms/m);
        expect(fs.globSync("mine/results/*/report.html", { cwd: dir })).toHaveLength(1);
      } finally {
        fs.rmSync(dir, { recursive: true, force: true });
      }
    });

    test.concurrent("the gate starter passes its CI and detects a slowdown", async ({ expect }) => {
      const dir = path.join(tempDir, "store");
      fs.mkdirSync(dir);
      fs.writeFileSync(path.join(dir, "index.js"), STORE);
      await shell(dir, `npm init -y; git init -q -b main; ${COMMIT}`);
      await runRingbenchNew(dir, "gate .");
      const gateDir = path.join(dir, "perf-gate");
      edit(
        path.join(gateDir, "gated-engine.js"),
        ["// const { Store }", "const { Store }"],
        ["const Store = notConnected();", ""],
        ["new Store(options.dir)", "new Store()"],
      );
      const short = "readrandom --operations 100000000 --warmup 10 --time 0.2s";
      edit(
        path.join(gateDir, "gate.sh"),
        ["fillrandom,readrandom", short],
        ['--build "$build"', '--build "$build" --runs 8'],
      );
      await shell(gateDir, `${LOCK}; ${COMMIT}`);
      // The commit that adds the gate has no baseline, so noise cannot make it fail.
      const { clone, out } = await runWorkflow(dir);
      expect(out).toMatch(/^new/m);

      await shell(clone, "git switch -q -c slower");
      edit(path.join(clone, "index.js"), ["return", `${SLOWDOWN}\n    return`]);
      await shell(clone, COMMIT);
      await expect(
        shell(path.join(clone, "perf-gate"), "npm run gate -- --no-explain"),
      ).rejects.toMatchObject({
        code: 1,
        stdout: expect.stringMatching(/readrandom opsPerSec .* regressed/),
      });
    });
  },
);
