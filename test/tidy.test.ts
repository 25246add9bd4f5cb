// Lint rules as a test. Each rule is a pure function in test/tidy/, tested there on deliberate
// violations; here the rules are applied to the checkout. A failure lists `file:line: what is
// wrong: what to do instead`. Biome checks the rules for which it has an equivalent (biome.json).

import { describe, expect, test } from "vitest";
import { checkSkipNames } from "./skips/skips.ts";
import { BANS, TEST_ONLY_EXPORT_FILES } from "./tidy/bans.ts";
import { findEntryFiles, readCheckout, readText } from "./tidy/checkout.ts";
import { checkExports } from "./tidy/export-rules.ts";
import { checkHost, HOST_EXEMPTIONS } from "./tidy/host-rules.ts";
import {
  checkAddonImports,
  checkDirections,
  checkFileCycles,
  checkFolderCycles,
  checkOptional,
  checkUnreachable,
  checkUnusedPackages,
  keepEagerImports,
  type Manifest,
  omitPlugIns,
} from "./tidy/import-rules.ts";
import { checkBans } from "./tidy/name-rules.ts";
import { parseSourceFiles } from "./tidy/parse-source-files.ts";
import { listProblems, type Problem } from "./tidy/problem.ts";
import { checkSizes } from "./tidy/size-rules.ts";
import { checkCursorMovements, checkLineLength, checkText } from "./tidy/text-rules.ts";
import { checkVocabulary, KEPT_NAMES } from "./tidy/vocabulary-rules.ts";

const texts = readCheckout();
const sources = new Map([...texts].filter(([path]) => path.endsWith(".ts")));
const parsedFiles = parseSourceFiles(sources);
const packageJson = readText("package.json");
const manifest = JSON.parse(packageJson) as Manifest;

function expectNone(problems: readonly Problem[]): void {
  const list = listProblems(problems);
  if (list.length > 0) expect.fail(`${list.length} to fix\n${list.join("\n")}\n`);
}

describe("the checkout is tidy", () => {
  test("all source files were read", () => {
    expect(sources.has("engines/engine.ts")).toBe(true);
    expect(parsedFiles.length).toBe(sources.size);
  });

  test("no to-do markers, stray characters, machine paths or registry hosts", () => {
    expectNone([...texts].flatMap(([path, text]) => checkText(path, text)));
  });

  test("lines fit in 100 columns", () => {
    expectNone([...sources].flatMap(([path, text]) => checkLineLength(path, text)));
  });

  test("only the progress display moves the cursor", () => {
    expectNone([...sources].flatMap(([path, text]) => checkCursorMovements(path, text)));
  });

  test("no file is over 600 lines, and no function over 70", () => {
    expectNone(checkSizes(parsedFiles));
  });

  test("no identifier or file name contains a word banned by vocabulary-rules.ts", () => {
    expectNone(checkVocabulary(parsedFiles, KEPT_NAMES));
  });

  test("a test that can be skipped names its prerequisite", () => {
    expectNone(checkSkipNames(parsedFiles));
  });

  test("every property is awaited, since its test could otherwise pass before it fails", () => {
    const using = [...sources].filter(([, text]) => /\bfc\.assert\(/.test(text));
    expect(using.length).toBeGreaterThan(10);
    const floating = using.filter(([, text]) =>
      /(?<!await (?:expect\()?)\bfc\.assert\(/.test(text),
    );
    expect(floating.map(([file]) => file)).toEqual([]);
  });

  test("imports point one way between the top-level folders", () => {
    expectNone(checkDirections(parsedFiles));
  });

  test("no import cycles between files", () => {
    expectNone(checkFileCycles(parsedFiles));
  });

  test("the core imports no add-on", () => {
    expectNone(checkAddonImports(parsedFiles));
  });

  test("no import cycles between the folders of bench/ and reports/", () => {
    expectNone(checkFolderCycles(parsedFiles));
  });

  test("a remote load generator (agent) cannot import the code that runs fault commands", () => {
    expect(sources.has("bench/faults/command.ts")).toBe(true);
    expect(sources.has("bench/cli/commands/agent.ts")).toBe(true);
    // Of all that the lists of plug-ins can load, an agent asks only for the database connector.
    const connector = "bench/addons/databases/agent-store.ts";
    expect(sources.has(connector)).toBe(true);
    for (const files of [omitPlugIns(parsedFiles), keepEagerImports(parsedFiles)]) {
      for (const agent of ["bench/agents/agent.ts", "bench/cli/agent-main.ts", connector]) {
        expectNone(checkUnreachable(files, agent, "bench/faults/command.ts"));
      }
    }
  });

  test("a trial starts without schemas, which are slow to load", () => {
    const worker = "bench/run/worker/trial-tasks.ts";
    const atStart = keepEagerImports(parsedFiles);
    const schemas = atStart
      .filter(({ imports }) => imports.some((each) => each.specifier === "zod" && !each.typeOnly))
      .map(({ path }) => path);
    expect(sources.has(worker)).toBe(true);
    expect(schemas).toContain("reports/model/result.ts");
    expectNone(schemas.flatMap((schema) => checkUnreachable(atStart, worker, schema)));
  });

  test("only designated modules use clocks, randomness, I/O, processes and threads", () => {
    expectNone(checkBans(parsedFiles, BANS));
  });

  test("the library does not print, exit, handle signals or modify its host process", () => {
    expectNone(checkHost(parsedFiles, HOST_EXEMPTIONS));
  });

  test("no dead exports and no dead files", () => {
    const files = [
      ...findEntryFiles(packageJson + readText(".ci/run")),
      "vitest.config.ts",
      "scripts/publish-results/unmapped-lsm.ts", // an engine of a published experiment
    ];
    expectNone(
      checkExports(parsedFiles, {
        files,
        forTests: TEST_ONLY_EXPORT_FILES.map(({ path }) => path),
      }),
    );
  });

  test("every declared package is used", () => {
    expectNone(checkUnusedPackages(parsedFiles, manifest));
  });

  test("optional native engines are imported dynamically, in engines/native/", () => {
    expectNone(checkOptional(parsedFiles, manifest, "engines/native/"));
  });

  test("peer dependencies are imported dynamically too, each in one place", () => {
    const { "@napi-rs/canvas": canvas = "", ...drivers } = manifest.peerDependencies ?? {};
    const shipped = parsedFiles.filter(({ path }) => !/^(test|scripts)\//.test(path));
    for (const [optionalDependencies, home] of [
      [drivers, "bench/addons/databases/"],
      [{ "@napi-rs/canvas": canvas }, "reports/addons/charts/draw-charts.ts"],
    ] as const) {
      expectNone(checkOptional(shipped, { name: manifest.name, optionalDependencies }, home));
    }
  });
});
