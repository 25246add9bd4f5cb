// Validates the `--json` output of a command against its schema. Unlike the normal parsers, this
// check rejects unknown fields, so that every printed field must be declared in the schema.

import { z } from "zod";
import { DOCUMENTS, type DocumentName } from "../../../reports/model/commands/documents.ts";

/** With any of these flags, a command prints something other than its usual JSON document. */
const OTHER_OUTPUT = ["--help", "-h", "--schema", "--list", "--case"];

/** Throws if a line of the output does not match the schema of the command. */
export function checkOutput(argv: readonly string[], out: string): void {
  const args = argv.includes("--") ? argv.slice(0, argv.indexOf("--")) : argv;
  if (!args.includes("--json") || args.some((arg) => OTHER_OUTPUT.includes(arg))) return;
  // The plan of a dry run has no schema.
  if (args.includes("--dry-run") && args[0] !== "cluster") return;
  for (const line of out.split("\n").filter((each) => each !== "")) {
    const value: unknown = JSON.parse(line);
    const problems = listDocuments(args).map((name) => findProblem(name, value));
    if (problems.includes(undefined)) continue;
    throw new Error(
      `the output of ${args.join(" ")} does not match its schema: ${problems.join("; ")}`,
    );
  }
}

function listDocuments([command, subcommand]: readonly string[]): DocumentName[] {
  const names = Object.keys(DOCUMENTS) as DocumentName[];
  // `run` also runs the command that a file or a result contains.
  const commands = command === "run" ? ["run", "choose", "engines", "quorum"] : [command];
  return names.filter((name) => {
    const [first, second = "--"] = name.split(" ");
    return commands.includes(first) && (second.startsWith("--") || second === subcommand);
  });
}

function findProblem(name: DocumentName, value: unknown): string | undefined {
  const parsed = DOCUMENTS[name].schema.safeParse(value);
  if (!parsed.success) return `${name}: ${z.prettifyError(parsed.error)}`;
  const unknown = new Set(listDroppedFields(value, parsed.data, ""));
  return unknown.size === 0 ? undefined : `${name}: unknown fields ${[...unknown].join(", ")}`;
}

/**
 * Returns the paths of the fields that parsing dropped because the schema does not declare them.
 */
function listDroppedFields(value: unknown, parsed: unknown, path: string): string[] {
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, child]) => {
    const childPath = Array.isArray(value) ? `${path}[]` : `${path}.${key}`;
    const parsedChild = (parsed as Record<string, unknown>)[key];
    return parsedChild === undefined
      ? [childPath]
      : listDroppedFields(child, parsedChild, childPath);
  });
}
