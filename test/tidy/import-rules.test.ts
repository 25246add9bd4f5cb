import { describe, expect, test } from "vitest";
import {
  checkAddonImports,
  checkDirections,
  checkFileCycles,
  checkFolderCycles,
  checkOptional,
  checkUnreachable,
  checkUnusedPackages,
  parsePackageName,
} from "./import-rules.ts";
import { listProblemLocations, parseTestFiles } from "./rule-test-helpers.ts";

describe("checkDirections", () => {
  const check = (path: string, line: string) =>
    listProblemLocations(checkDirections(parseTestFiles({ [path]: `${line}\n` })));

  const bad: [string, string][] = [
    ["engines/a.ts", 'import { b } from "../bench/b.ts";'],
    ["engines/lsm/a.ts", 'import { b } from "../../workloads/b.ts";'],
    ["workloads/a.ts", 'import type { B } from "../engines/b.ts";'],
    ["reports/a.ts", 'export { b } from "../bench/b.ts";'],
    ["cluster/a.ts", 'const b = await import("../workloads/b.ts");'],
    ["cluster/a.ts", 'const b = new URL("../bench/b.ts", import.meta.url);'],
    ["bench/a.ts", 'import { b } from "../test/b.ts";'],
    ["bench/a.ts", 'import "../scripts/b.ts";'],
  ];
  test.each(bad)("in %s, %s is reported", (path, line) => {
    expect(check(path, line)).toEqual([`${path}:1`]);
  });

  const good: [string, string][] = [
    ["bench/a.ts", 'import { b } from "../engines/b.ts";'],
    ["bench/cli/a.ts", 'import { b } from "../../cluster/b.ts";'],
    ["cluster/a.ts", 'import { b } from "../engines/b.ts";'],
    ["engines/lsm/a.ts", 'import { b } from "../errors.ts";'],
    ["reports/a.ts", 'import { z } from "zod";'],
    ["engines/a.ts", 'import p from "../package.json" with { type: "json" };'],
    ["test/engines/a.test.ts", 'import { b } from "../../bench/b.ts";'],
    ["engines/a.ts", '// import { b } from "../bench/b.ts";'],
  ];
  test.each(good)("in %s, %s is allowed", (path, line) => {
    expect(check(path, line)).toEqual([]);
  });
});

test("checkUnreachable follows transitive imports, but not type-only imports", () => {
  const files = parseTestFiles({
    "bench/a.ts": 'const b = await import("./b.ts");\nimport type { D } from "./d.ts";\n',
    "bench/b.ts": 'import "./a.ts";\nimport { c } from "./c.ts";\n',
    "bench/c.ts": "",
    "bench/d.ts": "",
  });
  expect(listProblemLocations(checkUnreachable(files, "bench/a.ts", "bench/c.ts"))).toEqual([
    "bench/b.ts:2",
  ]);
  expect(checkUnreachable(files, "bench/a.ts", "bench/d.ts")).toEqual([]);
});

test("checkFileCycles counts every kind of import, but not the URL of a worker", () => {
  const files = {
    "engines/a.ts": 'import "./b.ts";\n',
    "engines/b.ts": 'import type { C } from "./c.ts";\n',
    "engines/c.ts": 'export { d } from "./d.ts";\n',
    "engines/d.ts": 'export const d = () => import("./a.ts");\n',
  };
  expect(listProblemLocations(checkFileCycles(parseTestFiles(files)))).toEqual(["engines/d.ts:1"]);
  const acyclic = { ...files, "engines/d.ts": 'new URL("./a.ts", import.meta.url);\n' };
  expect(checkFileCycles(parseTestFiles(acyclic))).toEqual([]);
});

test("checkFileCycles allows a cycle through the list of add-ons only if it is lazy", () => {
  const files = {
    "bench/run/a.ts": 'import "../addons.ts";\n',
    "bench/addons.ts": 'import "./addons/b/addon.ts";\n',
    "bench/addons/b/addon.ts": 'export const load = () => import("../../run/a.ts");\n',
  };
  expect(checkFileCycles(parseTestFiles(files))).toEqual([]);
  const eager = { ...files, "bench/addons/b/addon.ts": 'import "../../run/a.ts";\n' };
  expect(checkFileCycles(parseTestFiles(eager))).toHaveLength(1);
});

test("checkFolderCycles finds a cycle between folders of bench/ whose files form no cycle", () => {
  const files = {
    "bench/run/a.ts": 'import type { B } from "../plan/b.ts";\nimport "../quantity.ts";\n',
    "bench/run/d.ts": "",
    "bench/plan/b.ts": "",
    "bench/plan/c.ts": 'import "../quantity.ts";\nimport "../run/d.ts";\n',
    "bench/system/quantity.ts": "",
  };
  expect(listProblemLocations(checkFolderCycles(parseTestFiles(files)))).toEqual([
    "bench/plan/c.ts:2",
  ]);
  const worker = 'new URL("../run/d.ts", import.meta.url);\n';
  const acyclic = { ...files, "bench/plan/c.ts": `import "./b.ts";\n${worker}` };
  expect(checkFolderCycles(parseTestFiles(acyclic))).toEqual([]);
});

test("checkFolderCycles finds a cycle between folders of reports/", () => {
  const files = {
    "reports/analysis/a.ts": 'import "../text/b.ts";\n',
    "reports/analysis/d.ts": "",
    "reports/text/b.ts": "",
    "reports/text/c.ts": 'import "../analysis/d.ts";\n',
  };
  const problems = checkFolderCycles(parseTestFiles(files));
  expect(listProblemLocations(problems)).toEqual(["reports/text/c.ts:1"]);
});

test("checkAddonImports lets only the list and other add-ons import an add-on", () => {
  const files = {
    "bench/addons.ts": 'import "./addons/a/addon.ts";\n',
    "bench/addons/b/c.ts": 'import "../a/addon.ts";\nimport "../../run/d.ts";\n',
    "bench/run/d.ts": 'import "../addons.ts";\nimport type { A } from "../addons/a/addon.ts";\n',
    "reports/page/e.ts": 'await import("../addons/a/f.ts");\n',
  };
  const problems = checkAddonImports(parseTestFiles(files));
  expect(listProblemLocations(problems)).toEqual(["bench/run/d.ts:2", "reports/page/e.ts:1"]);
});

describe("checkUnusedPackages", () => {
  const manifest = {
    name: "me",
    dependencies: { zod: "1" },
    optionalDependencies: { "@scope/native": "1" },
    peerDependencies: { driver: "1" },
    devDependencies: { vitest: "1", typescript: "1", "@types/node": "1", bench: "1" },
    scripts: { test: "vitest run", check: "tsc" },
  };
  const baseFiles = {
    "engines/a.ts": 'import { z } from "zod/mini";\n',
    "engines/native/b.ts": 'await import("@scope/native");\n',
    "bench/stores/c.ts": 'await import("driver");\n',
    "bench/micro/c.ts": 'import { Bench } from "bench";\nimport fs from "node:fs";\n',
  };
  const check = (extraFiles: Record<string, string>, overrides: object = manifest) =>
    checkUnusedPackages(parseTestFiles({ ...baseFiles, ...extraFiles }), {
      ...manifest,
      ...overrides,
    }).map((p) => p.message);

  test("passes if all packages are declared and used", () => {
    expect(check({ "test/a.test.ts": 'import "vitest";\nimport "me/package.json";\n' })).toEqual(
      [],
    );
  });

  test("a package named in a string counts as used", () => {
    const named = { "engines/a.ts": 'import.meta.resolve("zod/dist/zod.js");\n' };
    expect(check(named)).toEqual([]);
  });

  test("reports an unused dependency, even if tests use it", () => {
    const dependencies = { zod: "1", lodash: "1" };
    expect(check({}, { dependencies })[0]).toContain("dependency lodash is never imported");
    expect(check({ "test/a.ts": 'import "lodash";\n' }, { dependencies })).toHaveLength(1);
  });

  test("reports a tool that no script runs", () => {
    expect(check({}, { scripts: { test: "vitest run" } })[0]).toContain(
      "dependency typescript is never",
    );
  });

  test("parsePackageName returns the package of a bare specifier only", () => {
    expect(parsePackageName("@a/b/c.js")).toBe("@a/b");
    expect(parsePackageName("a/b.js")).toBe("a");
    expect(parsePackageName("node:fs")).toBeUndefined();
    expect(parsePackageName("./a.ts")).toBeUndefined();
  });
});

describe("checkOptional", () => {
  const manifest = { name: "me", optionalDependencies: { "@scope/native": "1" } };
  const check = (path: string, line: string) =>
    listProblemLocations(
      checkOptional(parseTestFiles({ [path]: `${line}\n` }), manifest, "engines/native/"),
    );
  const path = "engines/native/a.ts";

  test("allows dynamic and type-only imports in the designated folder", () => {
    expect(check(path, 'const a = await import("@scope/native");')).toEqual([]);
    expect(check(path, 'import type { A } from "@scope/native";')).toEqual([]);
  });

  test("reports a static import, and any import outside the designated folder", () => {
    expect(check(path, 'import { A } from "@scope/native";')).toEqual([`${path}:1`]);
    expect(check(path, 'export { A } from "@scope/native/x.js";')).toEqual([`${path}:1`]);
    const elsewhere = "bench/a.ts";
    expect(check(elsewhere, 'await import("@scope/native");')).toEqual(["bench/a.ts:1"]);
    expect(check(elsewhere, 'import type { A } from "@scope/native";')).toEqual(["bench/a.ts:1"]);
  });
});
