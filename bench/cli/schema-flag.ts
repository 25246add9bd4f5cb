// `--schema`, which prints the JSON Schema of a command's `--json` output.

import type { Command } from "commander";
import type { DocumentName, JsonDocument } from "../../reports/model/commands/documents.ts";
import type { CliContext } from "./context.ts";

/** Thrown to stop parsing early, as `--help` does, before missing arguments cause an error. */
export class SchemaRequest extends Error {
  readonly document: DocumentName;

  constructor(document: DocumentName) {
    super(`the schema of ${document} was requested`);
    this.document = document;
  }
}

/**
 * Adds `--schema` to a command that has `--json`. A command declares the flag itself if its schema
 * depends on the values of other flags, or describes a file.
 *
 * @param name the command's name, such as `gate compare`; a test checks that it has a document
 *        schema
 */
export function addSchemaFlag(command: Command, name: string): void {
  const flags = command.options.map((option) => option.long);
  if (!flags.includes("--json") || flags.includes("--schema")) return;
  command.option("--schema", "print the JSON Schema of the --json output, and exit");
  command.on("option:schema", () => {
    throw new SchemaRequest(name as DocumentName);
  });
}

/**
 * Prints JSON Schema, draft 2020-12. Schemas are loaded on demand, since they slow down startup.
 */
export async function printSchema(
  context: CliContext,
  document: DocumentName | JsonDocument,
): Promise<void> {
  const { z } = await import("zod");
  const { DOCUMENTS } = await import("../../reports/model/commands/documents.ts");
  // A flag may select another document, as in `get --replicas`. Parsing may have ended before it.
  const selectVariant = (name: DocumentName): DocumentName => {
    const variants = context.argv.filter((arg) => arg.startsWith("--")).map((a) => `${name} ${a}`);
    return (variants.find((variant) => variant in DOCUMENTS) as DocumentName | undefined) ?? name;
  };
  const { title, schema } =
    typeof document === "string" ? DOCUMENTS[selectVariant(document)] : document;
  // With `io: "input"`, the schema allows additional fields; with "output", zod would forbid them.
  const printed = { title, ...z.toJSONSchema(schema, { io: "input" }) };
  context.out(`${JSON.stringify(printed, null, 2)}\n`);
}
