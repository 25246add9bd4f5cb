// `--schema`, which prints the JSON Schema of what a command prints with `--json`.

import type { Command } from "commander";
import type { DocumentName, JsonDocument } from "../../reports/model/documents.ts";
import type { CliContext } from "./context.ts";

/** Ends the parsing as `--help` does, before missing arguments are an error. */
export class SchemaRequest extends Error {
  readonly document: DocumentName;

  constructor(document: DocumentName) {
    super(`the schema of ${document} was requested`);
    this.document = document;
  }
}

/**
 * Adds `--schema` to a command with `--json`. A command declares the flag itself if the schema
 * depends on other flags, or is that of a file.
 *
 * @param name of the command, such as `gate compare`; a test checks that it names a document
 */
export function addSchemaFlag(command: Command, name: string): void {
  const flags = command.options.map((option) => option.long);
  if (!flags.includes("--json") || flags.includes("--schema")) return;
  command.option("--schema", "print the JSON Schema of --json, and nothing else");
  command.on("option:schema", () => {
    throw new SchemaRequest(name as DocumentName);
  });
}

/** Prints JSON Schema, draft 2020-12. Schemas load on demand, since they slow a command's start. */
export async function printSchema(
  context: CliContext,
  document: DocumentName | JsonDocument,
): Promise<void> {
  const { z } = await import("zod");
  const { DOCUMENTS } = await import("../../reports/model/documents.ts");
  const { title, schema } = typeof document === "string" ? DOCUMENTS[document] : document;
  // Only the input side of a schema allows additional fields.
  const printed = { title, ...z.toJSONSchema(schema, { io: "input" }) };
  context.out(`${JSON.stringify(printed, null, 2)}\n`);
}
