// Tests the adapter with the starter in C, and with libraries that are not valid drivers.

import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { exportEngineSettings } from "../../../bench/measure/store.ts";
import type { PlannedRun } from "../../../bench/plan/planned-run.ts";
import { DRIVER_OVERHEAD } from "../../../bench/run/checks/driver-overhead.ts";
import { DRIVER_SOURCES_DIR } from "../../../engines/drivers/catalog.ts";
import { readDescription } from "../../../engines/drivers/description.ts";
import { getThreadBuffer, loadDriver } from "../../../engines/drivers/library.ts";
import { measureOverhead } from "../../../engines/drivers/overhead.ts";
import { loadEngine, openEngine } from "../../../engines/registry.ts";
import type { ConformDocument } from "../../../reports/model/commands/conform.ts";
import type { StoreCalls } from "../../../reports/model/result.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { cli } from "../../bench/cli/run-cli.ts";
import { makeRow } from "../../reports/fixture.ts";
import { hasProgram } from "../../skips/skips.ts";
import { createChecks } from "../../support/run-checks.ts";

const FIELDS = { name: "mine", description: "a test", version: "1" };

function writeFile(text: string, name = "mine.so"): string {
  const file = path.join(newDir(), name);
  fs.writeFileSync(file, text);
  return file;
}

const describeAs = (fields: object, version = 1) => {
  return `ringbench-driver/${version} ${JSON.stringify(fields)}\0`;
};

test.each([
  ["no description", "\x7fELF", "ENGINE_UNKNOWN", "contains no description"],
  ["another header", describeAs(FIELDS, 2), "ENGINE_UNAVAILABLE", "version 2 of ringbench_driver"],
  ["invalid JSON", "ringbench-driver/1 {,}\0", "ENGINE_UNKNOWN", "not valid JSON"],
  ["no name", describeAs({}), "ENGINE_UNKNOWN", 'has no "name"'],
  [
    "a path as its extension",
    describeAs({ ...FIELDS, exportExtension: "c/../x" }),
    "ENGINE_UNKNOWN",
    "letters and digits",
  ],
  [
    "a profile without settings",
    describeAs({ ...FIELDS, profiles: [{ name: "fast", why: "it is" }] }),
    "ENGINE_UNKNOWN",
    "fast requires `settings`",
  ],
  [
    "a misspelled setting in a profile",
    describeAs({ ...FIELDS, profiles: [{ name: "a", why: "b", settings: { buferBytes: 5 } }] }),
    "ENGINE_UNKNOWN",
    'unknown field "profiles.a.settings.buferBytes"',
  ],
  [
    "values beyond the buffer",
    describeAs({ ...FIELDS, supports: { maxValueBytes: 2 ** 30 } }),
    "ENGINE_UNKNOWN",
    "must limit",
  ],
])("a library with %s is refused without being loaded", async (_, text, code, message) => {
  const error = { code, message: expect.stringContaining(message) };
  await expect(loadEngine(writeFile(text))).rejects.toMatchObject(error);
});

test("a description is found across the blocks in which the file is read", async () => {
  const file = writeFile(`${"x".repeat(256 * 1024 - 10)}${describeAs(FIELDS)}`);
  expect((await loadEngine(file)).name).toBe("mine");
  await expect(openEngine(file, { dir: newDir() })).rejects.toThrow(/build the driver on this/);
});

test("a profile gives a size as a fraction of the cache, within the setting's range", async () => {
  const settings = {
    bufferBytes: { kind: "integer", default: 8, min: 8, max: 500, meaning: "size" },
  };
  const profiles = [
    { name: "half", why: "a test", settings: { bufferBytes: { cacheFraction: 0.5, max: 400 } } },
  ];
  const module = await loadEngine(writeFile(describeAs({ ...FIELDS, settings, profiles })));
  const sizes = [0, 101, 2000].map((bytes) => module.profiles!(bytes)[0]!.settings.bufferBytes);
  expect(sizes).toEqual([8, 50, 400]);
});

test("without node:ffi, the error names the Node that has it", () => {
  const args = ["--no-experimental-ffi", "bench/cli/main.ts", "conform"];
  const env = { ...process.env, NODE_OPTIONS: "--no-experimental-ffi" };
  const file = writeFile(describeAs(FIELDS));
  const { stderr } = spawnSync(process.execPath, [...args, file], { env, encoding: "utf8" });
  expect(stderr).toMatch(/ENGINE_UNAVAILABLE: .*no node:ffi; start it without/);
});

describe.skipIf(!hasProgram(process.env, ["cc"]))("a driver in C (needs cc)", () => {
  const starter = path.join(DRIVER_SOURCES_DIR, "starters/c/driver.c");

  function compile(change = (source: string) => source): string {
    const source = writeFile(change(fs.readFileSync(starter, "utf8")), "driver.c");
    const library = source.replace(/c$/, "so");
    execFileSync("cc", ["-shared", "-fPIC", `-I${DRIVER_SOURCES_DIR}`, "-o", library, source]);
    return library;
  }

  test("conforms as the starter is", async () => {
    const { out } = await cli("conform", compile(), "--no-bench", "--json", "--dir", newDir());
    const { cases, passed } = JSON.parse(out) as ConformDocument;
    expect(cases.filter(({ outcome }) => outcome === "failed")).toEqual([]);
    expect(passed).toBeGreaterThan(60);
  });

  test("learns that its store is scratch, and exports its settings", async () => {
    const library = compile((source) => {
      const described = source.replace('RB_DESCRIBE("{', '$&\\"exportExtension\\": \\"txt\\",');
      return `#include <stdio.h>
        static int opened_with;
        ${described.replace("(void)flags;", "opened_with = (int)flags;")}
        double rb_export(double handle) {
          return sprintf((char *)((store *)rb_from_handle(handle))->buffer, "%d", opened_with);
        }`;
    });
    const engine = await openEngine(library, { dir: newDir() });
    expect(engine.exportSettings!()).toEqual({ extension: "txt", text: "0" });
    await engine.close();
    expect(await exportEngineSettings(library, newDir(), {})).toEqual({
      extension: "txt",
      text: "4",
    });
  });

  test("must export the functions of what it claims to support", async () => {
    const library = compile((source) =>
      source.replace('scanIsolation\\": false', 'compact\\": true'),
    );
    await expect(openEngine(library, { dir: newDir() })).rejects.toThrow(/not export rb_compact/);
  });

  test("has a native loop, which counts the records that it writes and finds", () => {
    const functions = loadDriver(readDescription(compile()));
    const buffer = getThreadBuffer();
    const session = functions.open(newDir(), Buffer.alloc(2), 0, 0, buffer, buffer.length);
    // With one record, every operation has the same key.
    const counts = [0, 1, 0, 2, 3].map((operation) =>
      functions.loop?.(session, operation, 5, 1, 7),
    );
    expect(counts).toEqual([0, 5, 5, 5, 5]);
    functions.close(session);
  });

  test("gets short loops even if they are charged no processor time", async () => {
    const engine = await openEngine(compile(), { dir: newDir(), scratch: true });
    onTestFinished(() => engine.close());
    const get = vi.spyOn(engine, "get");
    let nowNs = 0;
    const clock = { now: () => (nowNs += 1e6) };
    const sizes = { records: 10, valueBytes: 100, pairs: 3, loopNs: 1e5 };
    await measureOverhead(engine, { ...sizes, readCpuNs: () => 0, clock });
    // Each of the 7 pairs and 30 loops of warm-up has as many gets as the first loop.
    expect(get.mock.calls.length).toBe(37 * 10);
  });

  const LOOP = /double rb_loop\(.*\{/;

  test.each([
    ["is missing", "#define rb_loop other\n$&", "the driver has no native loop; add rb_loop"],
    ["finds nothing", "$& return 0;", "the get loop of .* did not find its records"],
    ["crashes", "#include <signal.h>\n$& raise(SIGKILL);", "the worker process exited: SIGKILL"],
  ])("is told why it has no overhead if its native loop %s", async (_, replacement, reason) => {
    const engine = compile((source) => source.replace(LOOP, replacement));
    const workload = { name: "./steps.ts", valueBytes: 100 };
    const run = { target: "engine", engine, engineSettings: {}, workload } as PlannedRun;
    const checks = createChecks([DRIVER_OVERHEAD], newDir());
    await checks.before(run);
    const row = makeRow({ over: { storeCalls: { get: 1 } as StoreCalls, notes: [] } });
    const { notes, driverOverhead } = await checks.after(row, run);
    expect(notes).toEqual([expect.stringMatching(`^overhead not measured: ${reason}`)]);
    expect(driverOverhead).toBeUndefined();
  });

  test("keeps the chunk of a cursor intact during other calls", async () => {
    const engine = await openEngine(compile(), { dir: newDir() });
    for (const key of ["a", "b"]) engine.put(Buffer.from(key), Buffer.from(key.repeat(9)));
    const chunk = await engine.scan().next();
    engine.get(Buffer.from("b"));
    await engine.scan({ gte: Buffer.from("b") }).next();
    expect(Buffer.from(chunk!.value(0)).toString()).toBe("a".repeat(9));
    await engine.close();
  });
});
