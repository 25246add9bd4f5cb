import { expect, test } from "vitest";
import { checkHost } from "./host-rules.ts";
import { listProblemLocations, parseTestFiles } from "./rule-test-helpers.ts";

const check = (path: string, text: string) =>
  listProblemLocations(checkHost(parseTestFiles({ [path]: text }), []));

test.each([
  'console.log("a");',
  'process.stderr.write("a");',
  "const { stdout } = process;",
  'import { stdout } from "node:process";',
  "process.exit(1);",
  "process.exitCode = 1;",
  'process.chdir("/");',
  'process.on("SIGINT", stop);',
  "process.once(signal, stop);",
  'process.env.A = "1";',
  'process.env[name] ??= "1";',
  "delete process.env.A;",
  "Object.assign(process.env, more);",
  'import { registerHooks } from "node:module";',
])("%s is reported in library code, but allowed in the CLI", (text) => {
  expect(check("bench/run/a.ts", text)).toEqual(["bench/run/a.ts:1"]);
  expect(check("bench/cli/a.ts", text)).toEqual([]);
});

test.each(["reports/a.ts", "workloads/a.ts"])("the rule treats %s as library code", (path) => {
  expect(check(path, "process.exit(1);")).toEqual([`${path}:1`]);
});

test.each([
  'process.on("exit", stop);',
  "a = process.env.A;",
  'const a = process.env.A === "1";',
  "const a = Object.assign({}, process.env);",
  'child.stdout.on("data", read);',
])("%s is allowed in library code", (text) => {
  expect(check("bench/run/a.ts", text)).toEqual([]);
});
