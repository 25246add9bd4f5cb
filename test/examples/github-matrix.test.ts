// Executes the steps of docs/examples/github-matrix.yml. Each job has a folder of its own, and
// copies of files take the place of GitHub's actions.

import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { createWorkspace, EXAMPLES, expectCompleteSweep, readResult } from "./sweep.ts";

interface Step {
  readonly uses?: string;
  readonly run?: string;
  readonly if?: string;
  readonly env?: Record<string, string>;
  readonly with?: { name: string; path: string; pattern: string };
}

type Workspace = ReturnType<typeof createWorkspace>;

const { jobs } = parse(fs.readFileSync(path.join(EXAMPLES, "github-matrix.yml"), "utf8"));
const AFTER_FAILURE = /^\$\{\{ !cancelled\(\) \}\}$/;

/** Makes `work` a project that depends on a local package with the `ringbench` command. */
function createProject(): Workspace {
  const { dir, work, env } = createWorkspace();
  const write = (folder: string, manifest: object) =>
    fs.writeFileSync(path.join(folder, "package.json"), JSON.stringify(manifest));
  write(path.join(dir, "bin"), { name: "ringbench", version: "0.1.0", bin: "ringbench" });
  write(work, { dependencies: { ringbench: "file:../bin" } });
  // Only `npm ci` may provide the command, so the folder with it leaves the PATH.
  const PATH = env.PATH.slice(env.PATH.indexOf(":") + 1);
  const offline = { ...env, PATH, npm_config_offline: "true", npm_config_audit: "false" };
  execFileSync("npm", ["install", "--package-lock-only"], { cwd: work, env: offline });
  return { dir, work, env: offline };
}

/** Returns the exit code of the first step that failed, or 0, and the output of all steps. */
function runJob({ dir, work, env }: Workspace, steps: readonly Step[], shard?: number) {
  const context: Record<string, unknown> = {
    "matrix.shard": shard,
    "strategy.job-total": jobs.shard.strategy.matrix.shard.length,
    "runner.name": "runner",
    "github.run_attempt": 1,
  };
  const cwd = fs.mkdtempSync(path.join(dir, "job-"));
  const artifacts = path.join(dir, "artifacts");
  const outcome = { exit: 0, output: "" };
  for (const { if: condition = "", ...given } of steps) {
    if (outcome.exit !== 0 && !AFTER_FAILURE.test(condition)) continue;
    const text = JSON.stringify(given).replace(/\$\{\{ (\S+) \}\}/g, (_, key) => `${context[key]}`);
    const step: Step = JSON.parse(text);
    const action = step.uses?.split("@")[0];
    if (action === "actions/setup-node") continue;
    if (action === "actions/checkout") fs.cpSync(work, cwd, { recursive: true });
    else if (action === "actions/upload-artifact") {
      const source = path.join(cwd, step.with!.path);
      const name = fs.statSync(source).isFile() ? path.basename(source) : "";
      fs.cpSync(source, path.join(artifacts, step.with!.name, name), { recursive: true });
    } else if (action === "actions/download-artifact") {
      for (const name of fs.globSync(step.with!.pattern, { cwd: artifacts })) {
        const target = path.join(cwd, step.with!.path, name);
        fs.cpSync(path.join(artifacts, name), target, { recursive: true });
      }
    } else {
      const options = { cwd, env: { ...env, ...step.env }, encoding: "utf8" } as const;
      const { status, stdout, stderr } = spawnSync("bash", ["-e", "-c", step.run!], options);
      outcome.exit ||= status ?? 1;
      outcome.output += stdout + stderr;
    }
  }
  return outcome;
}

test.each(["shard", "merge"])("the job %s sets up a Node that can run ringbench", (job) => {
  const { engines } = JSON.parse(fs.readFileSync("package.json", "utf8"));
  expect(jobs[job].steps[1]).toEqual({
    uses: expect.stringContaining("actions/setup-node@"),
    with: { "node-version": engines.node.replace(">=", "^") },
  });
});

test("a failed shard cancels neither the other shards nor the merge", () => {
  expect(jobs.shard.strategy["fail-fast"]).toBe(false);
  expect(jobs.merge).toMatchObject({ needs: "shard", if: expect.stringMatching(AFTER_FAILURE) });
});

test("the merge fails with a partial report until every shard has uploaded its journal", () => {
  const project = createProject();
  const expectExit = (expected: number, steps: readonly Step[], shard?: number) => {
    const { exit, output } = runJob(project, steps, shard);
    expect(exit, output).toBe(expected);
    return output;
  };
  const report = path.join(project.dir, "artifacts/report");
  const [late, ...others] = jobs.shard.strategy.matrix.shard as number[];
  for (const shard of others) expectExit(0, jobs.shard.steps, shard);
  expect(expectExit(2, jobs.merge.steps)).toContain(`--shard ${late}/3`);
  expect(readResult(report).rows).toHaveLength(8);

  expectExit(0, jobs.shard.steps, late);
  expectExit(0, jobs.merge.steps);
  expect(new Set(expectCompleteSweep(readResult(report))).size).toBe(3);
});
