// The interface that scripts depend on: the commands with their flags, and the fields of JSON
// documents with their types.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import type { Command, Option } from "commander";
import { COMMANDS } from "../../bench/cli/commands.ts";
import { addSchemaFlag } from "../../bench/cli/schema-flag.ts";
import { checkOutput } from "../bench/cli/check-output.ts";
import { cli } from "../bench/cli/run-cli.ts";
import { startProgram } from "./program.ts";

/** Returns the arguments and flags of each command. A flag with a value is `--out <value>`. */
export async function commandSurface(): Promise<Record<string, string[]>> {
  const surface: Record<string, string[]> = {};
  const enter = (command: Command, before: string): void => {
    const name = `${before}${command.name()}`;
    addSchemaFlag(command, name);
    surface[name] = [
      ...command.registeredArguments.map((given) => (given.required ? "argument" : "[argument]")),
      ...command.options.map(flagOf),
    ];
    for (const child of command.commands) enter(child, `${name} `);
  };
  for (const { load } of Object.values(COMMANDS)) {
    const verb = await load();
    enter(
      verb({ program: "ringbench" } as never, () => {}),
      "",
    );
  }
  return surface;
}

/** Formats a flag. The placeholder's name may change, but not whether a value is required. */
function flagOf({ long, short, required, optional }: Option): string {
  return `${long ?? short}${required ? " <value>" : ""}${optional ? " [value]" : ""}`;
}

type Fields = Record<string, string[]>;

/** Returns the fields of each document, as paths such as `rows[].p50`, with their types. */
export async function documentSurface(): Promise<Record<string, Fields>> {
  const surface: Record<string, Fields> = {};
  const commands = Object.entries(await commandSurface());
  for (const [verb] of commands.filter(([, flags]) => flags.includes("--schema"))) {
    const fields: Fields = {};
    const suite = verb === "engines" ? ["--suite", "faults"] : [];
    const schema = JSON.parse(await printed(...verb.split(" "), ...suite, "--schema")) as Schema;
    readSchema(schema, "", fields, schema);
    surface[`${verb} --schema`] = fields;
  }
  const room = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-surface-"));
  const enter = (name: string, text: string): void => {
    const fields: Fields = {};
    readValue(JSON.parse(text), "", fields);
    surface[name] = fields;
  };
  try {
    for (const [name, words] of await sampleDocuments(room)) {
      enter(name, await jsonOf(...words));
    }
    await readClusterDocuments(room, enter);
  } finally {
    fs.rmSync(room, { recursive: true, force: true });
  }
  return surface;
}

const jsonOf = (...words: string[]): Promise<string> => printed(...words, "--json");

async function printed(...words: string[]): Promise<string> {
  const { exit, out, err } = await cli(...words);
  if (out === "") throw new Error(`${words.join(" ")} printed nothing, exit ${exit}: ${err}`);
  return out;
}

/** Records the documents of the commands that start a server or query a cluster. */
async function readClusterDocuments(
  room: string,
  enter: (name: string, text: string) => void,
): Promise<void> {
  const agent = await startProgram(room, "agent", "--listen", "127.0.0.1:0", "--json");
  checkOutput(["agent", "--json"], agent.said);
  enter("agent", agent.said);
  await agent.end();
  const up = ["cluster", "up", "--nodes", "2", "--engine", "memory", "--dir", "nodes", "--json"];
  const nodes = await startProgram(room, ...up);
  try {
    checkOutput(up, nodes.said);
    enter("cluster up", nodes.said);
    const to = ["--cluster", JSON.parse(nodes.said).nodes[0].address];
    enter("put", await jsonOf("put", "key", "value", ...to));
    enter("get", await jsonOf("get", "key", ...to));
    enter("scan", await jsonOf("scan", ...to));
    enter("delete", await jsonOf("delete", "key", ...to));
    enter("cluster status", await jsonOf("cluster", "status", ...to));
    enter("cluster leave", await jsonOf("cluster", "leave", "n2", "--dry-run", "--force", ...to));
  } finally {
    await nodes.end();
  }
}

/** Earlier releases had no `--schema` for these, so their fields were recorded from output. */
async function sampleDocuments(room: string): Promise<[name: string, words: string[]][]> {
  const series = path.join(room, "series.json");
  const level = (value: number) => Array.from({ length: 40 }, (_, i) => value + (i % 3));
  fs.writeFileSync(series, JSON.stringify([...level(100), ...level(150)]));
  const out = path.join(room, "result");
  await cli(
    "engines",
    "--engines",
    "null",
    "--benchmarks",
    "fillseq",
    "--records",
    "1000",
    "--out",
    out,
  );
  const recorded = path.resolve("test/bench/methods/gate/recorded");
  const [base, head] = ["slower-base.json", "slower-head.json"].map((f) => path.join(recorded, f));
  return [
    ["gate compare", ["gate", "compare", base!, head!]],
    ["gate calibrate", ["gate", "calibrate", "--result", base!]],
    ["gate history", ["gate", "history", "--series", series]],
    ["hlog", ["hlog", path.join(out, "histograms", "null-fillseq-run1.hlog")]],
    ["generate", ["generate", "--distribution", "zipfian", "--items", "10", "--count", "100"]],
    ["quorum --predict", ["quorum", "--predict", "--latency", "lnkd-disk", "--samples", "1000"]],
  ];
}

interface Schema {
  readonly type?: string | readonly string[];
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, Schema>>;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
  readonly prefixItems?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
}

/** The definitions that are currently being visited. */
const entered = new Set<Schema>();

function readSchema(schema: Schema, at: string, fields: Fields, root: Schema): void {
  const { $ref, type = [], properties = {}, additionalProperties, items } = schema;
  if ($ref !== undefined) {
    const target = root.$defs![$ref.replace("#/$defs/", "")]!;
    // A recursive definition, such as that of a JSON value, is expanded only once.
    if (!entered.has(target)) {
      entered.add(target);
      readSchema(target, at, fields, root);
      entered.delete(target);
    }
    return;
  }
  for (const one of [type].flat()) note(fields, at, one === "integer" ? "number" : one);
  for (const [name, child] of Object.entries(properties)) {
    readSchema(child, at === "" ? name : `${at}.${name}`, fields, root);
  }
  if (typeof additionalProperties === "object") {
    readSchema(additionalProperties, `${at}.*`, fields, root);
  }
  for (const child of [items ?? [], schema.prefixItems ?? []].flat()) {
    readSchema(child, `${at}[]`, fields, root);
  }
  for (const list of [schema.anyOf, schema.oneOf, schema.allOf]) {
    for (const child of list ?? []) readSchema(child, at, fields, root);
  }
}

function readValue(value: unknown, at: string, fields: Fields): void {
  if (Array.isArray(value)) {
    note(fields, at, "array");
    for (const one of value) readValue(one, `${at}[]`, fields);
  } else if (typeof value === "object" && value !== null) {
    note(fields, at, "object");
    for (const [name, one] of Object.entries(value)) {
      readValue(one, at === "" ? name : `${at}.${name}`, fields);
    }
  } else note(fields, at, value === null ? "null" : typeof value);
}

function note(fields: Fields, at: string, type: string): void {
  const types = (fields[at] ??= []);
  if (!types.includes(type)) types.push(type);
}
