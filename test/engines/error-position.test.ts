// Checks that a user's engine module that fails to load is reported with its file, line and column.
// A plain Node process, without vitest's loader, loads one module for each kind of mistake.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";

/** By file name: the source, the expected part of the message, and the position if Node has one. */
const MODULES: Readonly<Record<string, readonly [string, string, string?]>> = {
  "syntax.mjs": [
    "export const a = 1;\nexport const = 2;\n",
    "Unexpected token '='",
    "syntax.mjs:2:14",
  ],
  "syntax.ts": [
    "export const a: number = 1;\n  enum Kind { one }\n",
    "TypeScript enum is not supported in strip-only mode",
    "syntax.ts:2:3",
  ],
  "old.cjs": ["// Old.\nconst a = ;\n", "Unexpected token ';'", "old.cjs:2:11"],
  "throws.mjs": [
    "function make() {\n  throw new TypeError('not\\ntoday');\n}\nmake();\n",
    "not",
    "throws.mjs:2:9",
  ],
  "names.mjs": [
    "// Names.\nimport { nothing } from './throws.mjs';\n",
    "The requested module './throws.mjs' does not provide an export named 'nothing'",
    "names.mjs:2:10",
  ],
  "imports.mjs": [
    "// What it imports is broken.\nimport './syntax.mjs';\n",
    "Unexpected token '='",
    "syntax.mjs:2:14",
  ],
  "throws-string.mjs": ["throw 'a string has no position';\n", "a string has no position"],
};

/** Node 26.15 prints a line of its loader when a module throws a string, even if it is caught. */
const NODE_EXCERPT = /^\nnode:internal\/modules\/esm\/module_job:\d+\n.*evaluateSync\(\);\n +\^\n/;

let dir = "";
let errors: Readonly<Record<string, { code: string; message: string; position?: string }>> = {};

beforeAll(() => {
  // Resolves symbolic links, because Node reports the real path in errors.
  dir = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-position-")));
  for (const [name, [text]] of Object.entries(MODULES)) {
    fs.writeFileSync(path.join(dir, name), text);
  }
  const toQuotedUrl = (name: string) =>
    JSON.stringify(pathToFileURL(path.resolve("engines", name)).href);
  const urls = Object.keys(MODULES).map((name) => [name, pathToFileURL(path.join(dir, name)).href]);
  const script = `import { loadEngine } from ${toQuotedUrl("registry.ts")};
    import { findErrorPosition } from ${toQuotedUrl("error-position.ts")};
    const errors = {};
    for (const [name, url] of ${JSON.stringify(urls)}) {
      await loadEngine(url).catch(({ code, message, cause }) => {
        errors[name] = { code, message, position: findErrorPosition(cause) };
      });
    }
    console.log(JSON.stringify(errors));`;
  const options = ["--input-type=module", "-e", script];
  const { stdout, stderr } = spawnSync(process.execPath, options, { encoding: "utf8" });
  expect(stderr.replace(NODE_EXCERPT, "")).toBe("");
  errors = JSON.parse(stdout);
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

test.each(Object.entries(MODULES))(
  "reports why and where %s fails to load",
  (name, [, message, expectedPosition]) => {
    const { code, message: actualMessage, position } = errors[name]!;
    const url = pathToFileURL(path.join(dir, name)).href;
    expect(code).toBe("ENGINE_UNAVAILABLE");
    expect(actualMessage).toContain(`cannot load engine ${url}: ${message}; `);
    expect(position).toBe(
      expectedPosition === undefined ? undefined : path.join(dir, expectedPosition),
    );
  },
);
