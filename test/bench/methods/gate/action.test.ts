// Tests the GitHub Action in a user's repository, which contains one TypeScript engine and its own
// build. The steps of action.yml are run with bash, as on a GitHub runner. The action is a
// performance gate: it compares the commit under test (head) with an earlier one (base).

import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import { engineNames } from "../../../../engines/registry.ts";
import { installNpm, NPM_VERSIONS } from "../../../support/npm-versions.ts";

interface Action {
  readonly inputs: Readonly<Record<string, { readonly default: string }>>;
  readonly runs: {
    readonly steps: readonly {
      readonly run: string;
      readonly env?: Readonly<Record<string, string>>;
    }[];
  };
}

const ROOT = process.cwd();
const NULL_COMMIT_ID = "0".repeat(40);
const action = parse(fs.readFileSync("action.yml", "utf8")) as Action;
let tempDir = "";
let repository = "";

beforeAll(() => {
  tempDir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-action-")));
  repository = path.join(tempDir, "repository");
  fs.mkdirSync(repository);
  git("init", "--quiet", "--initial-branch", "main");
  commit("begin", { "README.md": "An engine will be added later.\n" });
});
afterAll(() => fs.rmSync(tempDir, { recursive: true, force: true }));

function git(...args: string[]): string {
  const identity = ["-c", "user.name=a", "-c", "user.email=a@localhost"];
  const options = { cwd: repository, encoding: "utf8", stdio: "pipe" } as const;
  return execFileSync("git", [...identity, ...args], options).trim();
}

function commit(message: string, files: Readonly<Record<string, string>>): string {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(repository, name)), { recursive: true });
    fs.writeFileSync(path.join(repository, name), text);
  }
  git("add", ".");
  git("commit", "--quiet", "-m", message);
  return git("rev-parse", "HEAD");
}

/** Expands expressions of the form `${{ a.b || c.d }}`, as GitHub does. */
function expandExpressions(text: string, context: object): string {
  return text.replace(/\$\{\{(.*?)\}\}/g, (_, expression: string) => {
    const values = expression.split("||").map((term) => {
      const names = term.trim().split(".");
      return names.reduce<unknown>((value, name) => Object(value)[name], context);
    });
    return String(values.find(Boolean) ?? "");
  });
}

/**
 * The information that GitHub gives a job about its event: the payload, and the variables that
 * begin with GITHUB_.
 */
interface Event {
  readonly EVENT_NAME?: string;
  readonly REF?: string;
  readonly SHA?: string;
  readonly payload?: Readonly<Record<string, unknown>>;
}

/**
 * Merges HEAD into `target`, as GitHub does to test a pull request, and returns the event. The
 * payload names `outdated` as the base.
 */
function createPullRequestEvent(target: string, outdated = target): Event {
  const head = git("rev-parse", "HEAD");
  git("switch", "--quiet", "--detach", target);
  git("merge", "--quiet", "--no-ff", "-m", "a pull request", head);
  const payload = { before: outdated, pull_request: { base: { sha: outdated } } };
  const SHA = git("rev-parse", "HEAD");
  return { EVENT_NAME: "pull_request", REF: "refs/pull/7/merge", SHA, payload };
}

/**
 * Runs the action's steps in the current state of the checkout.
 *
 * @param nodeScript a shell script that stands in for the Node that the action would download
 */
function runAction(
  event: Event,
  givenInputs: Readonly<Record<string, string>>,
  nodeScript = `exec "${process.execPath}" "$@"`,
) {
  fs.writeFileSync(path.join(tempDir, "ringbench-node"), `#!/bin/sh\n${nodeScript}\n`, {
    mode: 0o755,
  });
  const { EVENT_NAME = "workflow_dispatch", REF = "refs/heads/main", SHA = "", payload } = event;
  const github = { event: { repository: { default_branch: "main" }, ...payload } };
  const defaults = Object.entries(action.inputs).map(([name, input]) => {
    return [name, expandExpressions(input.default, { github })];
  });
  const inputs = { ...Object.fromEntries(defaults), ...givenInputs };
  const output = path.join(tempDir, "output");
  const summary = path.join(tempDir, "summary.md");
  for (const file of [output, summary]) fs.writeFileSync(file, "");
  const eventFile = path.join(tempDir, "event.json");
  fs.writeFileSync(eventFile, JSON.stringify(github.event));
  let log = "";
  for (const { run, env = {} } of action.runs.steps.filter((step) => !("uses" in step))) {
    const stepEnv = Object.entries(env).map(([name, text]) => [
      name,
      expandExpressions(text, { github, inputs }),
    ]);
    const { status, stdout, stderr } = spawnSync("bash", ["-eo", "pipefail", "-c", run], {
      cwd: repository,
      encoding: "utf8",
      env: {
        ...process.env,
        GITHUB_ACTIONS: "true",
        GITHUB_ACTION_PATH: ROOT,
        RUNNER_TEMP: tempDir,
        GITHUB_OUTPUT: output,
        GITHUB_STEP_SUMMARY: summary,
        GITHUB_EVENT_PATH: eventFile,
        GITHUB_EVENT_NAME: EVENT_NAME,
        GITHUB_REF: REF,
        GITHUB_SHA: SHA,
        ...Object.fromEntries(stepEnv),
      },
    });
    log += stdout + stderr;
    if (status !== 0) return { status, log, verdict: "", summary: "" };
  }
  const verdict = fs.readFileSync(output, "utf8").trim();
  return { status: 0, log, verdict, summary: fs.readFileSync(summary, "utf8") };
}

test("passes none of its own variables on to the build and the benchmark", () => {
  const inherited = runAction({}, {}, "env | cut -d= -f1").log.split("\n");
  const own = action.runs.steps.flatMap(({ env = {} }) => Object.keys(env));
  expect(inherited).toContain("PATH");
  expect(own.filter((name) => inherited.includes(name))).toEqual([]);
});

test("builds the drivers that are named, before it measures", () => {
  const stub = 'shift; echo "$@"';
  const { log } = runAction({}, { drivers: "pebble,fjall" }, stub);
  expect(log).toMatch(/^drivers build pebble,fjall\ngate ab /);
  expect(runAction({}, {}, stub).log).toMatch(/^gate ab /);
});

const TSC = path.join(ROOT, "node_modules/typescript/bin/tsc");
const BUILD = `"${process.execPath}" "${TSC}" -p .`;
/** At any other durability, each run of the gate would begin with crash tests of the engine. */
const COMMAND =
  "engines --engines ./dist/mine.js --benchmarks fillrandom --records 200 --warmup 0 " +
  "--durability memory";
const inputs = { build: BUILD, command: COMMAND, runs: "6", together: "false" };
const compiler = { module: "nodenext", outDir: "dist", rootDir: "src", noCheck: true, types: [] };
const PROJECT = {
  ".gitignore": "node_modules\ndist\nresults\ngate.xml\n",
  "package.json": '{ "private": true, "type": "module", "scripts": {} }\n',
  "tsconfig.json": JSON.stringify({ compilerOptions: compiler }),
  "src/mine.ts": fs
    .readFileSync("docs/examples/tiny-engine.ts", "utf8")
    .replace("durability: [", 'durability: ["memory", '),
};

test("gates the commit that adds an engine, and later changes to that engine", () => {
  const alone = runAction({}, inputs);
  expect(alone, "a manual run on the only commit").toMatchObject({
    status: 0,
    verdict: "verdict=new",
  });
  expect(alone.log).toContain("nothing to compare with");

  const empty = git("rev-parse", "HEAD");
  git("remote", "add", "origin", repository);
  git("update-ref", "refs/remotes/origin/main", empty);
  git("switch", "--quiet", "--create", "engine");
  const added = commit("an engine", PROJECT);
  const request = runAction(createPullRequestEvent(empty), inputs);
  expect(request, "a pull request that adds the engine").toMatchObject({
    status: 0,
    verdict: "verdict=new",
    summary: expect.stringContaining("new: tiny fillrandom opsPerSec"),
  });

  git("switch", "--quiet", "engine");
  git("update-ref", "refs/remotes/origin/main", added);
  commit("a change", { "src/mine.ts": `${PROJECT["src/mine.ts"]}\n// Better.\n` });
  const limit = { ...inputs, metrics: "opsPerSec > 1" };
  const push = runAction({ EVENT_NAME: "push", payload: { before: NULL_COMMIT_ID } }, limit);
  expect(push, "the first push of a branch").toMatchObject({
    status: 0,
    verdict: "verdict=unchanged",
    log: expect.stringContaining(`base is ${added}, the merge base of head and origin/main`),
  });
  // Head has been built by now, but base has not. That must be an error, because an engine that
  // appears new every time would always pass.
  const forced: Event = { EVENT_NAME: "push", payload: { before: "1".repeat(40) } };
  for (const event of [{}, forced]) {
    const unbuilt = runAction(event, { ...limit, build: "" });
    expect(unbuilt, "a manual run and a force push").toMatchObject({
      status: 70,
      verdict: "",
      log: expect.stringMatching(`base is ${added}, [^]*./dist/mine.js .* not in base; .*--build`),
    });
  }
});

test("finds the base for each event, even if actions/checkout fetched one commit", () => {
  // The base is logged before the build, which fails immediately.
  const findBase = (event: Event) => {
    const { log } = runAction(event, { build: "false" });
    return /base is (\w+)/.exec(log)?.[1] ?? log;
  };
  const source = path.join(tempDir, "source");
  repository = source;
  fs.mkdirSync(source);
  git("init", "--quiet", "--initial-branch", "main");
  const [first, second] = ["1", "2"].map((text) => commit(text, { text }));
  const third = commit("3", { text: "3" });
  expect(
    findBase({ EVENT_NAME: "push", payload: { before: first } }),
    "a push of two commits",
  ).toBe(first);
  expect(findBase({}), "a manual run").toBe(second);

  git("switch", "--quiet", "--create", "note", first!);
  commit("a note", { note: "" });
  const request = createPullRequestEvent(third, second);
  expect(findBase(request), "a pull request that is behind its target").toBe(third);
  git("update-ref", String(request.REF), "HEAD");
  git("switch", "--quiet", "note");

  repository = path.join(tempDir, "shallow");
  fs.mkdirSync(repository);
  git("init", "--quiet");
  git("remote", "add", "origin", `file://${source}`);
  git("fetch", "--quiet", "--depth=1", "origin", `+${request.SHA}:refs/remotes/pull/7/merge`);
  git("switch", "--quiet", "--detach", "refs/remotes/pull/7/merge");
  expect(findBase(request), "a checkout of one commit").toBe(third);
});

test("with its default inputs, refuses to measure only ringbench's own engine", () => {
  repository = path.join(tempDir, "unconnected");
  fs.mkdirSync(repository);
  git("init", "--quiet", "--initial-branch", "main");
  for (const text of ["fast", "slow"]) commit(text, { "store.js": text });
  const refusal = { status: 64, log: expect.stringMatching(/runs no code of this.*new gate/) };
  expect(runAction({}, {})).toMatchObject(refusal);
  const outside = path.join(ROOT, "docs/examples/tiny-engine.ts");
  expect(runAction({}, { command: `engines --engines ${outside}` })).toMatchObject(refusal);
  for (const text of ["a", "b"]) commit(text, { "ours.yaml": "engine: lsm\n", text });
  expect(runAction({}, { command: "run ours.yaml" })).toMatchObject(refusal);
  const installed = "node_modules/ringbench/dist/bench";
  const files = { [`${installed}/cli/main.js`]: "", [`${installed}/system/gate-link.js`]: "" };
  for (const text of ["c", "d"]) commit(text, { ...files, text });
  expect(runAction({}, {})).toMatchObject(refusal);
});

test("rejects the default branch in pull_request_target; a merge group uses its parent", () => {
  const source = path.join(tempDir, "queue");
  repository = source;
  fs.mkdirSync(source);
  git("init", "--quiet", "--initial-branch", "main");
  const main = commit("main", { text: "main" });
  git("switch", "--quiet", "--create", "queue");
  // A merge queue that rebases has several commits for one pull request.
  const [ahead, , SHA] = ["ahead", "first", "second"].map((text) => commit(text, { text }));
  git("switch", "--quiet", "main");
  const payload = { pull_request: { head: { sha: SHA } } };
  expect(
    runAction({ EVENT_NAME: "pull_request_target", SHA: main, payload }, { build: "false" }),
  ).toMatchObject({
    status: 64,
    verdict: "",
    log: expect.stringContaining(
      `head is neither the last commit of the pull request (${SHA!.slice(0, 10)})`,
    ),
  });

  // By default actions/checkout fetches one commit.
  repository = path.join(tempDir, "queue-shallow");
  fs.mkdirSync(repository);
  git("init", "--quiet");
  git("remote", "add", "origin", `file://${source}`);
  git("fetch", "--quiet", "--depth=1", "origin", "queue");
  git("switch", "--quiet", "--detach", "FETCH_HEAD");
  const group: Event = {
    EVENT_NAME: "merge_group",
    REF: "refs/heads/gh-readonly-queue/main/pr-7",
    SHA: SHA!,
    payload: { merge_group: { base_sha: ahead } },
  };
  expect(
    runAction(group, { benchmark: "test -f text && echo BenchmarkGet 1 5 ns/op" }),
  ).toMatchObject({
    status: 0,
    verdict: "verdict=unchanged",
    log: expect.stringContaining(`base is ${ahead}, the parent of the merge group`),
  });
});

/** Runs the action with a Node that prints the arguments of the gate, and returns them. */
function captureGateArgs(givenInputs: Readonly<Record<string, string>>): string[] {
  return runAction({}, givenInputs, `printf '%s\\0' "$@"`).log.split("\0").slice(1, -1);
}

test("passes `benchmark` as one argument, with its files and without --together", () => {
  const benchmark = "go test -run '^$' -bench \"$(echo .)\" *\necho `done`";
  const files = { "result-file": "my out", "bencher-json": "b.json", "action-json": "a.json" };
  const common = ["gate", "ab", "--base", "", "--fail-on", "insufficient"];
  expect(captureGateArgs({ benchmark, format: "go", together: "true", ...files })).toEqual([
    ...[...common, "--junit", "gate.xml", "--format", "go"],
    ...Object.entries(files).flatMap(([name, file]) => [`--${name}`, file]),
    ...["--command", benchmark],
  ]);
  expect(captureGateArgs({ command: "run a.yaml", together: "true" })).toEqual([
    ...[...common, "--junit", "gate.xml"],
    ...["--together", "--", "run", "a.yaml"],
  ]);
});

test("passes on a number of runs, and accepts removed benchmarks on request", () => {
  const args = captureGateArgs({ runs: "8", "allow-removed": "true" });
  expect(args.join(" ")).toContain("--runs 8 --allow-removed");
});

test("skips the explanation if `explain` is false", () => {
  expect(captureGateArgs({ explain: "false" })).toContain("--no-explain");
});

test("rejects `benchmark` together with `command`", () => {
  expect(runAction({}, { benchmark: "true", command: COMMAND })).toMatchObject({
    status: 64,
    log: expect.stringContaining("::error::The inputs benchmark and command are both set"),
  });
});

const nightlyTest = test.skipIf(process.env.RINGBENCH_NIGHTLY !== "1");

nightlyTest.each(NPM_VERSIONS)(
  "nightly: npm %i installs all engines, but no development tools",
  async (npm) => {
    const copy = path.join(tempDir, `action-${npm}`);
    for (const file of execFileSync("git", ["ls-files", "-z"], { encoding: "utf8" }).split("\0")) {
      if (file !== "") fs.cpSync(file, path.join(copy, file));
    }
    const folders = { GITHUB_ACTION_PATH: copy, RUNNER_TEMP: fs.mkdtempSync(`${copy}-temp`) };
    const env = await installNpm(npm, `${copy}-npm`, { ...process.env, ...folders });
    for (const { run } of action.runs.steps.slice(0, 2)) {
      const ended = spawnSync("bash", ["-eo", "pipefail", "-c", run], { env, encoding: "utf8" });
      expect(ended.status, ended.stderr).toBe(0);
    }
    const packages = path.join(copy, "node_modules");
    const { devDependencies } = JSON.parse(fs.readFileSync("package.json", "utf8"));
    const unwanted = Object.keys(devDependencies).filter((name) => {
      return name !== "@types/node" && fs.existsSync(path.join(packages, name));
    });
    expect(unwanted).toEqual([]);
    const args = ["--engines", engineNames().join(","), "--benchmarks", "fillrandom", "--json"];
    const main = ["bench/cli/main.ts", "engines", "--records", "100", ...args];
    const node = path.join(folders.RUNNER_TEMP, "ringbench-node");
    const measured = spawnSync(node, main, { cwd: copy, encoding: "utf8" });
    expect(measured.stderr).not.toContain("skipping");
    expect(JSON.parse(measured.stdout).rows).toHaveLength(engineNames().length);
  },
);

nightlyTest("nightly: gates an engine that is compiled against the package's types", () => {
  const npm = (cwd: string, ...args: string[]) => {
    const env = { ...process.env, npm_config_prefer_offline: "true" };
    return execFileSync("npm", args, { cwd, env, encoding: "utf8", stdio: "pipe" }).trim();
  };
  const tarball = npm(ROOT, "pack", "--silent", "--pack-destination", tempDir).split("\n").at(-1)!;
  const { devDependencies } = JSON.parse(fs.readFileSync("package.json", "utf8"));
  const buildPackages = ["typescript", "@types/node"].map(
    (name) => `${name}@${devDependencies[name]}`,
  );
  repository = path.join(tempDir, "typed");
  fs.mkdirSync(repository);
  git("init", "--quiet", "--initial-branch", "main");
  fs.copyFileSync(path.join(tempDir, tarball), path.join(repository, tarball));
  const manifest = { private: true, type: "module", scripts: { build: "tsc" } };
  const firstCommit = commit("begin", {
    ".gitignore": PROJECT[".gitignore"],
    "package.json": JSON.stringify(manifest),
  });
  npm(
    repository,
    "install",
    "--save-dev",
    "--no-audit",
    "--no-fund",
    `./${tarball}`,
    ...buildPackages,
  );
  const { noCheck: _, ...options } = compiler;
  const compilerOptions = { ...options, strict: true, types: ["node"] };
  const added = commit("an engine", {
    "tsconfig.json": JSON.stringify({ compilerOptions }),
    "src/mine.ts": PROJECT["src/mine.ts"],
  });
  const givenInputs = { ...inputs, build: "npm ci && npm run build" };
  const first = runAction(createPullRequestEvent(firstCommit), givenInputs);
  expect(first.verdict, first.log).toBe("verdict=new");
  git("switch", "--quiet", "--detach", added);
  commit("a change", { "src/mine.ts": `${PROJECT["src/mine.ts"]}\n// Better.\n` });
  const limit = { ...givenInputs, metrics: "opsPerSec > 1" };
  const second = runAction({ EVENT_NAME: "push", payload: { before: added } }, limit);
  expect(second.verdict, second.log).toBe("verdict=unchanged");
  commit("a typo", {
    "src/mine.ts": PROJECT["src/mine.ts"].replace("fileSystem,", "fileSytem,"),
  });
  const withTypo = runAction({ EVENT_NAME: "push", payload: { before: added } }, limit);
  expect([withTypo.status, withTypo.log]).toEqual([70, expect.stringContaining("fileSytem")]);
});
