import { describe, expect, test } from "vitest";
import { BANS } from "./bans.ts";
import { type Ban, checkBans, isPathInScope } from "./name-rules.ts";
import { listProblemLocations, parseTestFiles } from "./rule-test-helpers.ts";

/** The real bans without their exemptions, which are tested separately. */
const bans = BANS.map((ban): Ban => ({ ...ban, exemptions: [] }));
const check = (text: string) =>
  listProblemLocations(checkBans(parseTestFiles({ "engines/a.ts": text }), bans));

describe("checkBans", () => {
  const bad = [
    "const a = Date.now();",
    "const a = globalThis.Date.now();",
    'const a = Date["now"]();',
    "const a = Date.now;",
    "const a = new Date();",
    "const a = Date();",
    "const a = performance.now();",
    "const { now } = performance;",
    "const { now: tick } = globalThis.performance;",
    "const a = process.hrtime.bigint();",
    "const a = process.hrtime();",
    'import { performance } from "node:perf_hooks";',
    'import { hrtime } from "node:process";',
    "const a = Math.random();",
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the template is part of the text.
    "const a = `${Math.random()}`;",
    "const a = crypto.randomUUID();",
    'import { randomUUID } from "node:crypto";',
    'import { randomBytes as bytes } from "crypto";',
    'import * as c from "node:crypto"; c.randomBytes(4);',
    "setTimeout(f, 1);",
    "globalThis.setInterval(f, 1);",
    "const wait = { setImmediate };",
    "run(setImmediate);",
    'import { setTimeout as sleep } from "node:timers/promises";',
    'import fs from "node:fs";',
    'import { readFileSync } from "fs";',
    'import { readFile } from "node:fs/promises";',
    'const fs = await import("node:fs");',
    'import net from "node:net";',
    'import http from "node:http";',
    'const a = await fetch("x");',
    'import { spawn } from "node:child_process";',
    'import { Worker } from "node:worker_threads";',
    'export { Worker } from "node:worker_threads";',
    'import { DatabaseSync } from "node:sqlite";',
    "const a = await import(name);",
    // biome-ignore lint/suspicious/noTemplateCurlyInString: the template is part of the text.
    "const fs = await import(`node:${name}`);",
    'const fs = process.getBuiltinModule("node:fs");',
    'import { createRequire } from "node:module";',
    'const a = require("a");',
  ];
  test.each(bad)("reports %s with its line number", (line) => {
    expect(check(`let x;\n${line}\n`)).toContain("engines/a.ts:2");
  });

  const good = [
    "const a = new Date(0);",
    "const a = Date.parse(text);",
    "const a = clock.now();",
    "const a = this.timers.setTimeout(f, 1);",
    "interface Timers { setTimeout(f: () => void, ms: number): void }",
    "const timers = { setTimeout: f };",
    "type T = ReturnType<typeof setTimeout>;",
    'import type { Stats } from "node:fs";',
    'import { type Worker } from "node:worker_threads";',
    'import { createHash } from "node:crypto";',
    'const a = "Date.now() and Math.random()";',
    "// setTimeout, Date.now()",
    "const a = /Date.now()/;",
    "const a = `Math.random()`;",
    "const { max } = Math;",
    'const a = await import("./b.ts");',
    "const a = { require: 1 };",
  ];
  test.each(good)("allows %s", (line) => {
    expect(check(`${line}\n`)).toEqual([]);
  });

  const clockBan: Ban = {
    ...bans[0]!,
    exemptions: [{ path: "bench/measure/time/clock.ts", reason: "the real clock" }],
  };

  test("the message says what to use instead", () => {
    const files = parseTestFiles({
      "bench/measure/time/clock.ts": "Date.now();\n",
      "bench/a.ts": "Date.now();\n",
    });
    const [problem, ...others] = checkBans(files, [clockBan]);
    expect(problem?.message).toMatch(/^Date\.now uses a real clock; take .* as a parameter/);
    expect(others).toEqual([]);
  });

  test("reports an exemption that is no longer needed", () => {
    const [problem] = checkBans(parseTestFiles({ "bench/measure/time/clock.ts": "let a;\n" }), [
      clockBan,
    ]);
    expect(problem?.message).toContain('"bench/measure/time/clock.ts" no longer uses a real clock');
  });

  test("an exemption matches one file, or a folder if it ends with a slash", () => {
    expect(isPathInScope("engines/storage/", "engines/storage/x.ts")).toBe(true);
    expect(isPathInScope("engines/storage/", "engines/iota.ts")).toBe(false);
    expect(isPathInScope("bench/measure/time/clock.ts", "bench/measure/time/clock.ts")).toBe(true);
    expect(isPathInScope("bench/measure/time/clock.ts", "bench/clock.tsx")).toBe(false);
  });
});
