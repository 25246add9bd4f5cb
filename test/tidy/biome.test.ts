// Plants violations in a temporary project, and checks that biome.json makes each one an error.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readText } from "./checkout.ts";

const BIOME = path.resolve("node_modules/.bin/biome");
const MANIFEST = {
  name: "me",
  dependencies: { zod: "1" },
  optionalDependencies: { native: "1" },
  peerDependencies: { driver: "1" },
  devDependencies: { driver: "1", vitest: "1" },
};

/** Each case has the rule that must report it, if any, its text, and optionally its path. */
const CASES: readonly (readonly [rule: string | undefined, text: string, file?: string])[] = [
  ["noEnum", "export enum A { B }"],
  ["noConstEnum", "export const enum A { B }"],
  ["plugin", "declare enum A { B }"],
  ["plugin", "export declare enum A { B }"],
  ["noNamespace", "export namespace A { export const b = 1; }"],
  ["noNamespace", "declare namespace A { const b: 1; }"],
  ["plugin", 'declare module "a" { const b: 1; }'],
  ["plugin", "declare global { const b: 1; }"],
  ["noDefaultExport", "export default 1;"],
  ["noDefaultExport", "export default function f() {}"],
  ["noDefaultExport", "const a = 1; export { a as default };"],
  ["plugin", 'export { default } from "zod";'],
  ["noDefaultExport", 'export { z as default } from "zod";'],
  ["plugin", "export = 1;"],
  [undefined, 'export { default as z } from "zod";'],
  [undefined, "export default 1;", "vitest.config.ts"],
  ["noReExportAll", 'export * from "zod";'],
  ["plugin", 'export type * from "zod";'],
  ["plugin", "export const [a, b] = [1, 2];"],
  [undefined, "export const [a, b] = [...new Set([1, 2])];"],
  [undefined, "export function swap(a: number, b: number) { [a, b] = [b, a]; return a - b; }"],

  ["noSelfImport", 'import "./self.ts";', "cycle/self.ts"],
  ["plugin", 'export type A = import("./a.ts").A;'],
  ["plugin", 'export type A = typeof import("left-pad");'],

  ["noUndeclaredDependencies", 'import "left-pad";', "test/undeclared.ts"],
  ["noUndeclaredDependencies", 'await import("left-pad");'],
  ["noUndeclaredDependencies", 'export type { A } from "left-pad";'],
  ["noUndeclaredDependencies", 'import "vitest";'],
  ["useNodejsImportProtocol", 'import "fs";'],
  [undefined, 'import "vitest";', "test/declared.ts"],
  [undefined, 'import type { A } from "vitest"; export type B = A;'],
  [undefined, 'import "zod/mini"; import "me/a"; await import("native"); await import("driver");'],
];

test("Biome reports each planted violation as an error, and accepts the other cases", () => {
  const dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-biome-")));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  const write = (file: string, text: string): void => {
    fs.mkdirSync(path.dirname(path.join(dir, file)), { recursive: true });
    fs.writeFileSync(path.join(dir, file), text);
  };
  for (const file of ["biome.json", "test/tidy/biome-gaps.grit"]) write(file, readText(file));
  write("package.json", JSON.stringify(MANIFEST));
  const cases = CASES.map(([rule, text, file], i) => {
    return { rule, text, file: file ?? `engines/case-${i}.ts` };
  });
  for (const { file, text } of cases) write(file, text);

  const args = ["lint", "--vcs-enabled=false", "--reporter=github", "--max-diagnostics=none"];
  const { stdout, stderr } = spawnSync(BIOME, args, { cwd: dir, encoding: "utf8" });
  const errors = [...stdout.matchAll(/^::error title=(?:\w+\/)*(\w+),file=([^,]+),/gm)];
  for (const { rule, text, file } of cases) {
    const rules = errors
      .filter((error) => path.resolve(dir, error[2]!) === path.join(dir, file))
      .map((error) => error[1]);
    expect.soft(rules, `${text}\n${stderr}`).toEqual(rule === undefined ? [] : [rule]);
  }
});
