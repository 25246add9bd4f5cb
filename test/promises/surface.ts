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
export async function readCommandSurface(): Promise<Record<string, string[]>> {
  const surface: Record<string, string[]> = {};
  const record = (command: Command, prefix: string): void => {
    const name = `${prefix}${command.name()}`;
    addSchemaFlag(command, name);
    surface[name] = [
      ...command.registeredArguments.map((argument) =>
        argument.required ? "argument" : "[argument]",
      ),
      ...command.options.map(formatFlag),
    ];
    for (const child of command.commands) record(child, `${name} `);
  };
  for (const { load } of Object.values(COMMANDS)) {
    const createCommand = await load();
    record(
      createCommand({ program: "ringbench" } as never, () => {}),
      "",
    );
  }
  return surface;
}

/** Formats a flag. The placeholder's name may change, but not whether a value is required. */
function formatFlag({ long, short, required, optional }: Option): string {
  return `${long ?? short}${required ? " <value>" : ""}${optional ? " [value]" : ""}`;
}

type Fields = Record<string, string[]>;

/** Returns the fields of each document, as paths such as `rows[].p50`, with their types. */
export async function readDocumentSurface(): Promise<Record<string, Fields>> {
  const surface: Record<string, Fields> = {};
  const commands = Object.entries(await readCommandSurface());
  for (const [command] of commands.filter(([, flags]) => flags.includes("--schema"))) {
    const fields: Fields = {};
    const suite = command === "engines" ? ["--suite", "faults"] : [];
    const schema = JSON.parse(
      await runForOutput(...command.split(" "), ...suite, "--schema"),
    ) as Schema;
    readSchema(schema, "", fields, schema);
    surface[`${command} --schema`] = fields;
  }
  const tempDir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-surface-"));
  const record = (name: string, text: string): void => {
    const fields: Fields = {};
    readValue(JSON.parse(text), "", fields);
    surface[name] = fields;
  };
  try {
    for (const [name, args] of await prepareSampleCommands(tempDir)) {
      record(name, await runForJson(...args));
    }
    await readClusterDocuments(tempDir, record);
  } finally {
    fs.rmSync(tempDir, { recursive: true, force: true });
  }
  return surface;
}

const runForJson = (...args: string[]): Promise<string> => runForOutput(...args, "--json");

async function runForOutput(...args: string[]): Promise<string> {
  const { exit, out, err } = await cli(...args);
  if (out === "") throw new Error(`${args.join(" ")} printed nothing, exit ${exit}: ${err}`);
  return out;
}

/** Records the documents of the commands that start a server or query a cluster. */
async function readClusterDocuments(
  tempDir: string,
  record: (name: string, text: string) => void,
): Promise<void> {
  const agent = await startProgram(tempDir, "agent", "--listen", "127.0.0.1:0", "--json");
  checkOutput(["agent", "--json"], agent.firstOutput);
  record("agent", agent.firstOutput);
  await agent.end();
  const up = ["cluster", "up", "--nodes", "2", "--engine", "memory", "--dir", "nodes", "--json"];
  const nodes = await startProgram(tempDir, ...up);
  try {
    checkOutput(up, nodes.firstOutput);
    record("cluster up", nodes.firstOutput);
    const clusterArgs = ["--cluster", JSON.parse(nodes.firstOutput).nodes[0].address];
    record("put", await runForJson("put", "key", "value", ...clusterArgs));
    record("get", await runForJson("get", "key", ...clusterArgs));
    record("scan", await runForJson("scan", ...clusterArgs));
    record("delete", await runForJson("delete", "key", ...clusterArgs));
    record("cluster status", await runForJson("cluster", "status", ...clusterArgs));
    record(
      "cluster leave",
      await runForJson("cluster", "leave", "n2", "--dry-run", "--force", ...clusterArgs),
    );
  } finally {
    await nodes.end();
  }
}

/**
 * Returns commands whose JSON fields are read from sample output, because earlier releases had no
 * `--schema` for them.
 */
async function prepareSampleCommands(tempDir: string): Promise<[name: string, args: string[]][]> {
  const series = path.join(tempDir, "series.json");
  const createSegment = (value: number) => Array.from({ length: 40 }, (_, i) => value + (i % 3));
  fs.writeFileSync(series, JSON.stringify([...createSegment(100), ...createSegment(150)]));
  const out = path.join(tempDir, "result");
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
const visiting = new Set<Schema>();

function readSchema(schema: Schema, fieldPath: string, fields: Fields, root: Schema): void {
  const { $ref, type = [], properties = {}, additionalProperties, items } = schema;
  if ($ref !== undefined) {
    const target = root.$defs![$ref.replace("#/$defs/", "")]!;
    // A recursive definition, such as that of a JSON value, is expanded only once.
    if (!visiting.has(target)) {
      visiting.add(target);
      readSchema(target, fieldPath, fields, root);
      visiting.delete(target);
    }
    return;
  }
  for (const item of [type].flat())
    addFieldType(fields, fieldPath, item === "integer" ? "number" : item);
  for (const [name, child] of Object.entries(properties)) {
    readSchema(child, fieldPath === "" ? name : `${fieldPath}.${name}`, fields, root);
  }
  if (typeof additionalProperties === "object") {
    readSchema(additionalProperties, `${fieldPath}.*`, fields, root);
  }
  for (const child of [items ?? [], schema.prefixItems ?? []].flat()) {
    readSchema(child, `${fieldPath}[]`, fields, root);
  }
  for (const list of [schema.anyOf, schema.oneOf, schema.allOf]) {
    for (const child of list ?? []) readSchema(child, fieldPath, fields, root);
  }
}

function readValue(value: unknown, fieldPath: string, fields: Fields): void {
  if (Array.isArray(value)) {
    addFieldType(fields, fieldPath, "array");
    for (const item of value) readValue(item, `${fieldPath}[]`, fields);
  } else if (typeof value === "object" && value !== null) {
    addFieldType(fields, fieldPath, "object");
    for (const [name, item] of Object.entries(value)) {
      readValue(item, fieldPath === "" ? name : `${fieldPath}.${name}`, fields);
    }
  } else addFieldType(fields, fieldPath, value === null ? "null" : typeof value);
}

function addFieldType(fields: Fields, fieldPath: string, type: string): void {
  const types = (fields[fieldPath] ??= []);
  if (!types.includes(type)) types.push(type);
}
