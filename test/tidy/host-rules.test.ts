import { expect, test } from "vitest";
import { checkHost } from "./host-rules.ts";
import { places, planted } from "./planted.ts";

const check = (path: string, text: string) => places(checkHost(planted({ [path]: text }), []));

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
])("%s is found in the library, and passes in the command line", (text) => {
  expect(check("bench/run/a.ts", text)).toEqual(["bench/run/a.ts:1"]);
  expect(check("bench/cli/a.ts", text)).toEqual([]);
});

test.each(["reports/a.ts", "workloads/a.ts"])("%s is part of the library", (path) => {
  expect(check(path, "process.exit(1);")).toEqual([`${path}:1`]);
});

test.each([
  'process.on("exit", stop);',
  "a = process.env.A;",
  'const a = process.env.A === "1";',
  "const a = Object.assign({}, process.env);",
  'child.stdout.on("data", read);',
])("%s passes", (text) => {
  expect(check("bench/run/a.ts", text)).toEqual([]);
});
