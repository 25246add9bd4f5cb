import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { expect, test } from "vitest";
import { findNodeVersionProblem } from "../../engines/storage/node-version.ts";
import { imitateNodeVersion } from "../support/node-version.ts";
import { createFakeClone, PACKAGES } from "./fake-clone.ts";

type Clone = ReturnType<typeof createFakeClone>;

function run({ root, dir, env }: Clone, args: string[] = [], extraEnv = {}) {
  const options = { cwd: dir, env: { ...env, ...extraEnv }, encoding: "utf8" } as const;
  return spawnSync(process.execPath, [`${root}/scripts/install-packages.js`, ...args], options);
}

function createInstalledClone(): Clone {
  const clone = createFakeClone();
  expect(run(clone).status).toBe(0);
  clone.write("npm.log", "");
  return clone;
}

function remove({ root }: Clone, file: string): void {
  fs.rmSync(`${root}/node_modules/${file}`, { recursive: true });
}

test("a fresh clone is installed once, with all output on standard error", () => {
  const clone = createFakeClone();
  const first = run(clone, ["--dev"]);
  expect(first).toMatchObject({ status: 0, stdout: "" });
  expect(first.stderr).toMatch(/not installed yet.*\noutput of npm\n$/);
  expect(run(clone, ["--dev"])).toMatchObject({ status: 0, stdout: "", stderr: "" });
  expect(clone.listNpmCalls()).toEqual([expect.stringMatching(/^ci --include=dev /)]);
});

test.each<[string, (clone: Clone) => void]>([
  ["the last installation did not finish", (clone) => remove(clone, ".package-lock.json")],
  ["zod is not installed", (clone) => remove(clone, "zod")],
  [
    "zod is installed in version 1.0.0, but the lock file has 2.0.0",
    ({ write }) => {
      const packages = { ...PACKAGES, "node_modules/zod": { version: "2.0.0" } };
      for (const file of ["package-lock.json", "installed.json"]) write(file, { packages });
    },
  ],
])("packages are installed again if %s", (reason, change) => {
  const clone = createInstalledClone();
  change(clone);
  expect(run(clone)).toMatchObject({ status: 0, stderr: expect.stringContaining(reason) });
  expect(clone.listNpmCalls()).toHaveLength(1);
});

test.each<[string, (clone: Clone) => void]>([
  [
    "only the lock file's time changed",
    ({ root }) => fs.utimesSync(`${root}/package-lock.json`, 4e9, 4e9),
  ],
  ["the lock file has a merge conflict", ({ write }) => write("package-lock.json", "<<<")],
  [
    "a package is linked",
    ({ write }) => {
      const packages = { ...PACKAGES, "node_modules/zod": { link: true } };
      write("node_modules/.package-lock.json", { packages });
    },
  ],
  [
    "pnpm installed them",
    (clone) => {
      remove(clone, ".package-lock.json");
      clone.write("node_modules/.modules.yaml", "");
    },
  ],
])("packages are kept if %s", (_, change) => {
  const clone = createInstalledClone();
  change(clone);
  expect(run(clone, ["--dev"])).toMatchObject({ status: 0, stderr: "" });
  expect(clone.listNpmCalls()).toEqual([]);
});

test("an installation without development dependencies is enough, except for the tests", () => {
  const clone = createInstalledClone();
  remove(clone, "vitest");
  expect(run(clone)).toMatchObject({ status: 0, stderr: "" });
  expect(run(clone, ["--dev"]).stderr).toContain("vitest is not installed");
});

test("a failed installation gives the cause and the fix, and the next run tries again", () => {
  const clone = createFakeClone();
  const { status, stderr } = run(clone, [], { NPM_FAILS: "1" });
  expect(status).toBe(70);
  expect(stderr).toMatch(/ENGINE_UNAVAILABLE: .*ended with exit code 1; fix .* repeat the command/);
  expect(fs.existsSync(`${clone.root}/npm-ci.pid`)).toBe(false);
  expect(run(clone).status).toBe(0);
});

test("the target of a linked node_modules is never emptied", () => {
  const clone = createFakeClone();
  fs.symlinkSync(clone.dir, `${clone.root}/node_modules`);
  expect(run(clone)).toMatchObject({ status: 70, stderr: expect.stringContaining("is a link") });
  expect(clone.listNpmCalls()).toEqual([]);
});

test("a second command waits for a running installation, but not for a killed one", async () => {
  const clone = createFakeClone();
  clone.write("npm-ci.pid", String(process.pid));
  const script = `${clone.root}/scripts/install-packages.js`;
  const child = spawn(process.execPath, [script], { env: clone.env });
  const exited = once(child, "exit");
  expect(String(await once(child.stderr, "data"))).toContain("waiting for another installation");
  expect(clone.listNpmCalls()).toEqual([]);
  clone.write("npm-ci.pid", String(spawnSync("true").pid));
  expect(await exited).toEqual([0, null]);
  expect(clone.listNpmCalls()).toHaveLength(1);
});

test.each([
  ["24.21.0", 70],
  ["26.9.1", 70],
  ["26.10.0", 0],
  ["27.0.0", 0],
])("the installer and the program agree on Node %s", (version, status) => {
  const clone = createInstalledClone();
  const problem = findNodeVersionProblem(version);
  const stderr = problem === undefined ? "" : `ringbench: ${problem}\n`;
  const env = { NODE_OPTIONS: imitateNodeVersion(version) };
  expect(run(clone, [], env)).toMatchObject({ status, stderr });
});
