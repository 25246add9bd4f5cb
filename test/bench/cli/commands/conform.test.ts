// Tests `ringbench conform`. The command runs in the test process, or in a child process where
// signals or the real output streams matter. The engine under test always runs in a separate
// process.

import { spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { conformanceCases, runConformanceCase } from "../../../../engines/conformance/suite.ts";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";
import type { ConformDocument } from "../../../../reports/model/commands/conform.ts";
import { engine as base } from "../../../fixtures/base-engine.ts";
import { cli } from "../run-cli.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const NIGHTLY = process.env.RINGBENCH_NIGHTLY === "1";

const fixtures = {
  base: new URL("../../../fixtures/base-engine.ts", import.meta.url),
  exiting: new URL("../../../fixtures/exiting-engine.ts", import.meta.url),
  hanging: new URL("../../../fixtures/hanging-engine.ts", import.meta.url),
  rejecting: new URL("../../../fixtures/rejecting-engine.ts", import.meta.url),
  talking: new URL("../../../fixtures/talking-engine.ts", import.meta.url),
  "broken-batch": new URL("../../../fixtures/broken-batch.ts", import.meta.url),
  "broken-delete": new URL("../../../fixtures/broken-delete.ts", import.meta.url),
  "broken-kill": new URL("../../../fixtures/broken-kill.ts", import.meta.url),
  "broken-level": new URL("../../../fixtures/broken-level.ts", import.meta.url),
  "broken-order": new URL("../../../fixtures/broken-order.ts", import.meta.url),
};
const getFixturePath = (name: keyof typeof fixtures): string => fileURLToPath(fixtures[name]);
const TINY = fileURLToPath(new URL("../../../../docs/examples/tiny-engine.ts", import.meta.url));
const TINY_POLICY = fileURLToPath(
  new URL("../../../../docs/examples/tiny-policy.ts", import.meta.url),
);

let dir = "";

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-conform-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

interface CliResult {
  readonly exit: number | null;
  readonly out: string;
  readonly err: string;
}

/**
 * Runs `conform` with an empty data folder, and asserts that the folder is empty again afterwards.
 */
async function conform(argv: string[]): Promise<CliResult> {
  const data = fs.mkdtempSync(path.join(dir, "run-"));
  const result = await cli("conform", ...argv, "--dir", data);
  expect(fs.readdirSync(data)).toEqual([]);
  return result;
}

/**
 * Runs `conform` as a user would, in a child process with its own working directory. Rejects if the
 * command leaves files there.
 */
function conformInChildProcess(
  argv: string[],
  onError: (err: string, kill: () => void) => void = () => {},
) {
  const cwd = fs.mkdtempSync(path.join(dir, "run-"));
  return new Promise<CliResult>((resolve, reject) => {
    const child = spawn(process.execPath, [MAIN, "conform", ...argv], { cwd });
    let out = "";
    let err = "";
    child.stdout.on("data", (chunk) => {
      out += chunk;
    });
    child.stderr.on("data", (chunk) => {
      err += chunk;
      onError(err, () => child.kill("SIGINT"));
    });
    child.on("error", reject);
    child.on("close", (exit) => {
      const leftovers = fs.readdirSync(cwd);
      if (leftovers.length === 0) resolve({ exit, out, err });
      else reject(new Error(`the command left files behind: ${leftovers.join(", ")}`));
    });
  });
}

async function conformJson(
  argv: string[],
  run: (argv: string[]) => Promise<CliResult> = conform,
): Promise<CliResult & { document: ConformDocument }> {
  const result = await run([...argv, "--json"]);
  return { ...result, document: JSON.parse(result.out) as ConformDocument };
}

describe("the example engine of the documentation", () => {
  test("conforms, and is then benchmarked briefly", async () => {
    const { exit, out, document } = await conformJson([TINY], conformInChildProcess);
    expect(document.cases.filter(({ outcome }) => outcome === "failed")).toEqual([]);
    expect(exit, out).toBe(0);
    expect(document).toMatchObject({ engine: "tiny", conforms: true, partial: false, seed: 1 });
    expect(document.passed).toBeGreaterThan(50);
    expect(document.passed + document.notApplicable).toBe(document.cases.length);
    const { benchmark } = document;
    expect(benchmark?.indicative).toBe(true);
    expect(benchmark?.rows.map((row) => row.benchmark)).toEqual([
      "fillrandom",
      "readrandom",
      "readseq",
    ]);
    for (const row of benchmark!.rows) expect(row.errors).toBe(0);
  });

  test("has fewer than 180 lines, and supports durability level sync", () => {
    const text = fs.readFileSync(TINY, "utf8");
    expect(text.trimEnd().split("\n").length).toBeLessThan(180);
    expect(text).toContain('durability: ["os", "sync"]');
  });
});

/**
 * The broken engines, each with the rule that it violates and the name prefix of the cases that
 * must fail. engines/engine.ts defines the rules: R1 covers key order, and R6 durability.
 */
const BROKEN = [
  { name: "broken-delete", rule: "R6", failing: "reopen: deletes stay" },
  { name: "broken-order", rule: "R1", failing: "scans: bytewise order" },
  { name: "broken-kill", rule: "R6", failing: "crash: kill -9 at os" },
  { name: "broken-batch", rule: "batch", failing: "power: a batch" },
  { name: "broken-level", rule: "R6", failing: "power: a power loss at sync" },
] as const;

test("passing cases need --verbose, and the last line names the faults", async () => {
  expect((await conform(["null", "--no-bench"])).out).not.toMatch(/^pass /m);
  expect((await conform(["null", "--no-bench", "--verbose"])).out).toMatch(/^pass /m);
  const { out } = await conform([TINY, "--filter", "basics"]);
  expect(out).toMatch(/^tiny conforms: .*\n\nnext, .* engines --suite faults --engines \S+\n$/m);
});

describe("a broken engine", () => {
  test("is listed in BROKEN if its fixture file is named broken-*", () => {
    const names = fs
      .readdirSync(path.dirname(getFixturePath("base")))
      .filter((one) => /^broken-/.test(one));
    expect(names.sort()).toEqual(BROKEN.map(({ name }) => `${name}.ts`).sort());
  });

  test.each(BROKEN)(
    "$name fails with exit code 1, and rule $rule is reported",
    async ({ name, rule, failing }) => {
      const filterArgs = NIGHTLY ? [] : ["--filter", failing];
      const broken = await conformJson([getFixturePath(name), ...filterArgs]);
      expect(broken.exit, broken.err).toBe(1);
      expect(broken.document).toMatchObject({ engine: name, conforms: false });
      expect(broken.document.brokenRules).toContain(rule);
      expect(broken.err).toContain(`${name} does not conform`);
      expect(broken.err).toMatch(new RegExp(`\\b${rule}\\b`));
      const failed = broken.document.cases.filter(({ outcome }) => outcome === "failed");
      const [found] = failed.filter((one) => one.name.startsWith(failing));
      expect(found, failed.map((one) => one.name).join("; ")).toMatchObject({ rule });
      expect(found!.repeat).toContain("--seed 1 --filter");
      expect(broken.document.benchmark).toBeUndefined();
      // The base engine, which the broken engines wrap, passes the same cases.
      const options = {
        fileSystem: nodeFileSystem,
        tempDir: path.join(dir, `base-${name}`),
        specifier: getFixturePath("base"),
      };
      for (const one of conformanceCases().filter((each) => each.name.includes(failing))) {
        const result = await runConformanceCase(one, base, options);
        expect(result).not.toMatchObject({ outcome: "failed" });
      }
    },
  );

  test("is reported with the rule, its declared support, the evidence and a repro", async () => {
    const { exit, out } = await conformInChildProcess([
      getFixturePath("broken-level"),
      "--filter",
      "power: at level sync",
    ]);
    expect(exit).toBe(1);
    expect(out).toMatch(/FAIL {2}R6 +power: at level sync, each write gets its own fdatasync/);
    expect(out).toContain(
      "rule R6: an acknowledged write is as durable as the durability level guarantees",
    );
    expect(out).toContain("claimed by supports.durability sync");
    expect(out).toContain(
      "observed: 8 writes issued in one tick at level sync caused only 0 syncs",
    );
    expect(out).toMatch(
      /to reproduce: npm run -s ringbench -- conform \S+ --seed 1 --filter 'power: at level sync/,
    );
  });
});

describe("an engine that hangs or crashes its process", () => {
  const filter = ["--filter", "basics: getMany"];

  test("fails the case if a call never returns", async () => {
    const { exit, document } = await conformJson([
      ...[getFixturePath("hanging"), ...filter],
      ...["--timeout", "2"],
    ]);
    expect(exit).toBe(1);
    expect(document.cases[0]!.message).toBe("no response within 2 s: the process hangs");
  });

  test("is reported before any case runs if `open` never returns", async () => {
    const module = path.join(dir, "open-hangs.ts");
    const nullModule = JSON.stringify(path.resolve("engines/null/null.ts"));
    fs.writeFileSync(
      module,
      `import { nullModule } from ${nullModule};
       const open = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
       export const engine = { ...nullModule, name: "stuck", open };`,
    );
    const { exit, err } = await cli("conform", module, "--timeout", "2", "--dir", dir);
    expect(exit).toBe(70);
    expect(err).toMatch(/`open` or .* hangs: no response within 2 s; .*--timeout/);
  });

  test("fails the case if it exits the process", async () => {
    const { exit, document } = await conformJson([getFixturePath("exiting"), ...filter]);
    expect(exit).toBe(1);
    expect(document.cases[0]!.message).toBe("the process ended (exit code 0)");
  });

  test("fails the case on an unhandled rejection, and the next case still runs", async () => {
    const { exit, document } = await conformJson([
      ...[getFixturePath("rejecting"), "--filter", "basics"],
    ]);
    expect(exit).toBe(1);
    const failed = document.cases.filter(({ outcome }) => outcome === "failed");
    expect(failed.map(({ name }) => name)).toEqual([
      "basics: an empty value is not an absent key",
      "basics: getMany keeps the order, with absent and repeated keys",
      "basics: the caller may reuse its buffers as soon as a call returns",
      "basics: the caller owns the buffers that getMany returns",
    ]);
    const expectedMessage = "unhandled rejection: Error: deliberately unhandled";
    for (const { message } of failed) expect(message).toBe(expectedMessage);
    expect(document.passed).toBe(document.cases.length - 4);
  });
});

/** Writes a user-supplied module, and returns its path. */
function writeUserModule(name: string, text: string): string {
  const file = path.join(dir, "own", name);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, text);
  return file;
}

describe("a compaction policy", () => {
  // A policy's `plan` picks the next compaction, and its `runs` limits the number of sorted runs.
  const policy = (name: string, plan: string): string => {
    return writeUserModule(
      `${name}.mjs`,
      `export const policy = { name: "${name}", runs: 4, plan: ${plan} };`,
    );
  };

  test("violates only rule P2 if it skips a table in age order", async () => {
    const tablesWithGap = "tables: runs.filter((_, i) => i !== 2).map(({ id }) => id)";
    const merge = `{ ${tablesWithGap}, toLevel: 0 }`;
    const plan = `({ levels: [runs] }) => runs.length > 4 ? ${merge} : undefined`;
    const { exit, err, document } = await conformJson([policy("leaving", plan)]);
    expect(exit, err).toBe(1);
    expect(document).toMatchObject({ engine: "lsm", policy: "leaving", brokenRules: ["P2"] });
    const [found] = document.cases.filter(({ outcome }) => outcome === "failed");
    expect(found!.message).toMatch(
      /^seed 1, tree \d+ of .*: the plan skips table \d+, whose age is between/,
    );
    expect(found!.repeat).toContain("--seed 1 --filter 'trees: ");
    expect(err).toContain("leaving does not conform");
    expect(document.benchmark).toBeUndefined();
  });

  test("that hangs while planning is stopped, and fails only one case", async () => {
    // The policy blocks instead of spinning, so that it does not take CPU time from other tests.
    const plan = "() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)";
    // The limit also applies to the start of the process, which is slow on a busy machine.
    const { exit, document } = await conformJson([policy("endless", plan), "--timeout", "15"]);
    expect(exit).toBe(1);
    expect(document).toMatchObject({ failed: 1, passed: 0, brokenRules: ["plan"] });
    expect(document.cases[0]!.message).toBe("no response within 15 s: the process hangs");
  });

  test("from the documentation conforms, and has fewer than 50 lines", async () => {
    const { exit, document } = await conformJson([TINY_POLICY]);
    expect(document.cases.filter(({ outcome }) => outcome !== "passed")).toEqual([]);
    expect(exit).toBe(0);
    expect(fs.readFileSync(TINY_POLICY, "utf8").split("\n").length).toBeLessThan(50);
  });

  test("that is built in can be selected by name, and conforms", async () => {
    const { exit, out } = await conform(["tiered", "--filter", "trees: compaction terminates"]);
    expect(exit).toBe(0);
    expect(out).toContain("tiered, a compaction policy of lsm");
    expect(out).toMatch(/pass {2}P3 +trees: compaction terminates when writes stop/);
  });
});

describe("invalid usage", () => {
  test.each([
    ["rejects a missing module argument", [], 64, "conform requires <module>"],
    ["rejects an unknown engine name", ["hashlgo"], 64, "use one of hashlog, lsm"],
    ["rejects a nonexistent file", ["./none.ts"], 64, "engine ./none.ts: no such file"],
    [
      "rejects a filter that matches no case",
      [TINY, "--filter", "crsh"],
      64,
      'did you mean "crash"?',
    ],
    ["rejects a seed that is not a number", [TINY, "--seed", "x"], 64, "--seed"],
  ] as const)("%s", async (_, argv, code, message) => {
    const { exit, err, out } = await cli("conform", ...argv, "--dir", path.join(dir, "usage"));
    expect(err).toContain(message);
    expect(exit).toBe(code);
    expect(out).toBe("");
  });

  test("exits with 70 if the module fails to load, and with 64 if it is invalid", async () => {
    const late =
      "setTimeout(() => { throw new Error('late'); }, 0);\n" +
      "await new Promise((resolve) => setTimeout(resolve, 60_000));\n";
    const [throws, badSyntax, throwsLate, exits, incomplete, noExport, tooManyRuns] =
      await Promise.all([
        conform([writeUserModule("throws.mjs", "throw new Error('not today');")]),
        conform([writeUserModule("wrong.mjs", "export const a = 1;\nexport const = 2;\n")]),
        conform([writeUserModule("late.mjs", late)]),
        conform([writeUserModule("ends.mjs", "process.exit(3);")]),
        conform([writeUserModule("none.mjs", "export const engine = { name: 'x' };")]),
        conform([writeUserModule("other.mjs", "export const other = 1;")]),
        conform([
          writeUserModule("many.mjs", "export const policy = { name: 'x', runs: 21, plan() {} };"),
        ]),
      ]);
    for (const result of [throws, badSyntax, throwsLate, exits])
      expect(result).toMatchObject({ exit: 70, out: "" });
    expect(throws.err).toMatch(/ENGINE_UNAVAILABLE: cannot load .*throws\.mjs: .*not today/);
    expect(throws.err).toMatch(/ \(at \/.*throws\.mjs:1:7\)\n$/);
    expect(badSyntax.err).toMatch(
      /cannot load .*wrong\.mjs: Unexpected token '='; .* \(at \/.*wrong\.mjs:2:14\)\n$/,
    );
    expect(throwsLate.err).toMatch(
      /cannot load .*late\.mjs: .*Error: late; .* \(at \/.*late\.mjs:1:26\)\n$/,
    );
    expect(exits.err).toContain("the process ended (exit code 3)");
    expect(incomplete.exit).toBe(64);
    expect(incomplete.err).toContain("`description` is missing");
    expect(noExport.exit).toBe(64);
    expect(noExport.err).toContain("neither an EngineModule as `engine` nor a CompactionPolicy as");
    expect(tooManyRuns.exit).toBe(64);
    expect(tooManyRuns.err).toContain("`runs` must be an integer from 1 to 20");
  });
});

test("output that the engine prints does not corrupt the JSON document", async () => {
  const args = [getFixturePath("talking"), "--filter", "locking"];
  const { exit, document } = await conformJson(args, conformInChildProcess);
  expect(exit).toBe(0);
  expect(document.passed).toBe(document.cases.length);
});

test("Ctrl-C reports the finished cases, exits with 130 and leaves no files", async () => {
  let sent = false;
  const result = await conformInChildProcess([TINY, "--json"], (err, kill) => {
    if (sent || !err.includes("[10/")) return;
    sent = true;
    kill();
  });
  expect(result.exit).toBe(130);
  const document = JSON.parse(result.out) as ConformDocument;
  expect(document).toMatchObject({ partial: true, conforms: true, failed: 0 });
  expect(document.cases.length).toBeGreaterThan(9);
  expect(document.benchmark).toBeUndefined();
});

test("--schema prints the schema of the JSON document", async () => {
  const { exit, out } = await cli("conform", "--schema");
  expect(exit).toBe(0);
  const schema = JSON.parse(out) as { required: string[] };
  expect(schema.required).toContain("brokenRules");
});
