// Tests that advice can be followed: the command that was run accepts each flag and each key that
// its answer, notes or report suggest, and each suggested command parses.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import type { Command } from "commander";
import { describe, expect, test } from "vitest";
import { COMMANDS } from "../../../bench/cli/commands.ts";
import { printResult } from "../../../bench/cli/terminal/print-result.ts";
import { experimentJsonSchema } from "../../../bench/spec/experiment-file.ts";
import { findMeasuredBy, type MeasuringCommand } from "../../../reports/analysis/measured-by.ts";
import type { Result } from "../../../reports/model/result.ts";
import { addNotes, createNote } from "../../../reports/model/row/row-notes.ts";
import { reportHtml } from "../../../reports/page/report-page.ts";
import { parseResult } from "../../../reports/stored/read.ts";
import {
  ADVISED_SETTINGS,
  type AdvisedSetting,
  nameSetting,
} from "../../../reports/text/advice.ts";
import { listNotes } from "../../../reports/text/notes.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { inProcessCli } from "../../bench/cli/run-cli.ts";
import { makeResult, makeRow } from "../fixture.ts";
import { makeQuorumResult } from "../quorum-fixture.ts";
import { sliceBetween } from "../slice-between.ts";

const ROOT = path.join(import.meta.dirname, "../../..");
const PROMISES = path.join(ROOT, "test/promises");
const MEASURING = ["engines", "choose", "start", "quorum", "ycsb", "run"] as const;

/** Returns the flags that the parser of a command does not know. It runs nothing. */
async function listUnknownFlags(name: string, args: readonly string[]): Promise<string[]> {
  const created: Command = (await COMMANDS[name]!.load())({} as never, () => {});
  const command = name === "ycsb" ? created.commands.find((it) => it.name() === "run")! : created;
  return args.flatMap((arg) => {
    // The program gives YCSB's long flags their second dash.
    const flag = name === "ycsb" ? arg.replace(/^-(?=\w\w)/, "--") : arg;
    return command.parseOptions([flag, "1"]).unknown.includes(flag) ? `${name} ${arg}` : [];
  });
}

const EXPERIMENT_SCHEMA = experimentJsonSchema();

function isExperimentKey(key: string): boolean {
  const has = (schema: unknown, names: readonly string[]): boolean => {
    if (names.length === 0) return true;
    if (typeof schema !== "object" || schema === null) return false;
    const { properties = {}, ...others } = schema as { properties?: Record<string, unknown> };
    if (Object.hasOwn(properties, names[0]!)) return has(properties[names[0]!], names.slice(1));
    return Object.values(others).some((inner) => has(inner, names));
  };
  return has(EXPERIMENT_SCHEMA, key.split("."));
}

const FLAG = /(?<![\w-])--[a-z][a-z-]*/g;
const EXPERIMENT_KEY = /\b(?:load|workload|cluster|keyspace)\.[a-z][a-zA-Z]+/g;
const QUOTED_COMMAND = new RegExp(
  `\`(?:ringbench )?(${Object.keys(COMMANDS).join("|")})( -[^\`]*)\``,
  "g",
);

/** Returns what a user of `command` could not follow in a text. */
async function listRefusals(command: string, text: string): Promise<string[]> {
  const quoted = [...text.matchAll(QUOTED_COMMAND)].map(
    ([, name, args]) => [name!, args!] as const,
  );
  const rest = text.replaceAll(QUOTED_COMMAND, "");
  const flags = [[command, rest] as const, ...quoted].map(([name, args]) =>
    listUnknownFlags(name, args.match(FLAG) ?? []),
  );
  return (await Promise.all(flags)).flat();
}

describe("the outputs of a result", () => {
  /** The section on the method repeats the command, and shows how to run others. */
  function readOutputs(result: Result): string {
    const page = sliceBetween(reportHtml([result]), "<main>", '<section id="method"');
    let text = page.replaceAll(/<\/?code>/g, "`").replaceAll(/<[^>]*>/g, " ");
    const context = { out: (part: string) => (text += part) };
    if (result.choices === undefined)
      printResult(context as never, { result, failures: [] } as never, { json: false });
    return [text, ...listNotes([result]).map((note) => note.text)].join("\n");
  }

  async function expectAccepted(result: Result): Promise<string> {
    const command = result.command[1]!;
    const text = readOutputs(result);
    expect(await listRefusals(command, text)).toEqual([]);
    const keys = text.match(EXPERIMENT_KEY) ?? [];
    expect(keys.filter((key) => result.kind !== "experiment" || !isExperimentKey(key))).toEqual([]);
    return text;
  }

  const archives = fs.globSync(["releases/*.tar.gz", "method-2.tar.gz"], { cwd: PROMISES }).sort();

  test.each(archives)("suggest only what its command takes, in %s", async (archive) => {
    const dir = newDir();
    execFileSync("tar", ["-xzf", path.join(PROMISES, archive), "-C", dir]);
    const files = fs.globSync("**/result.json", { cwd: dir });
    expect(files).not.toEqual([]);
    for (const file of files)
      await expectAccepted(parseResult(fs.readFileSync(path.join(dir, file), "utf8")));
  });

  const padded = createNote("workload", "the keys are padded", "key-shape");
  const rows = [...makeQuorumResult(1).rows, addNotes(makeRow(), [padded])];

  test.each([
    ["engines", "engines", "raise --rate until", "use --key-shape random"],
    ["quorum", "quorum", "raise --rate until", "use --key-shape random"],
    ["experiment", "run", "raise load.rate until", "use workload.keyShape: random"],
    ["quorum", "run", "raise rate (in the saved command) until", "use key-shape: random"],
    ["ycsb", "ycsb", "raise -target until", "the keys are padded\n"],
    ["engines", "start", "not the capacity.", "the keys are padded\n"],
  ] as const)("of the kind %s name a setting as %s takes it", async (kind, command, ...phrases) => {
    const text = await expectAccepted(makeResult(rows, { kind, command: ["ringbench", command] }));
    for (const phrase of phrases) expect(text).toContain(phrase);
  });
});

test("run refuses --rate with the key that it takes instead", async () => {
  const { exit, err } = await inProcessCli("run", "missing.yaml", "--rate", "5k");
  expect([exit, err]).toEqual([64, expect.stringContaining("set `load.rate` in the experiment")]);
});

test("a saved start is not taken for choose or engines", () => {
  const saved = makeResult([], { command: ["ringbench", "run"], experiment: { start: {} } });
  expect(findMeasuredBy(saved)).toEqual({ command: "start", isSaved: true });
});

test.each([...MEASURING, "sim"] as const)("%s takes each setting by its name", async (command) => {
  const settings = Object.keys(ADVISED_SETTINGS) as AdvisedSetting[];
  const names = settings.flatMap((setting) => nameSetting({ command }, setting) ?? []);
  const { flags = [], keys = [] } = Object.groupBy(names, (name) =>
    name.startsWith("-") ? "flags" : "keys",
  );
  expect(await listUnknownFlags(command, flags)).toEqual([]);
  expect(keys.filter((key) => command !== "run" || !isExperimentKey(key))).toEqual([]);
});

/** The sources whose text only some commands show. Any measuring command may show the others. */
const SHOWN_BY: readonly (readonly [RegExp, readonly (MeasuringCommand | "trace")[]])[] = [
  [/text\/trace-text/, ["trace"]],
  // Its only advice is for a fixed rate, which `start` does not have.
  [/text\/choice\/answer/, ["choose"]],
  [/text\/choice\//, ["choose", "start"]],
];
/** These have the custom properties of style sheets, or are the table that is tested above. */
const WITHOUT_ADVICE = /style\.ts|palette\.ts|chart-markup\.ts|page\/client\/|text\/advice\.ts/;

test("each command that can show a source's text takes the flags in it", async () => {
  const files = fs.globSync("reports/{text,page}/**/*.ts", { cwd: ROOT });
  const refusals: string[] = [];
  for (const file of files.filter((each) => !WITHOUT_ADVICE.test(each))) {
    const source = fs.readFileSync(path.join(ROOT, file), "utf8");
    const text = source.replaceAll(/\/\*[\s\S]*?\*\/|^\s*\/\/.*|var\(--[^)]*\)/gm, "");
    if (text.match(FLAG) === null) continue;
    for (const command of SHOWN_BY.find(([pattern]) => pattern.test(file))?.[1] ?? MEASURING) {
      refusals.push(...(await listRefusals(command, text)).map((each) => `${file}: ${each}`));
    }
  }
  expect(refusals).toEqual([]);
});
