// `run published`: several experiments by one command.

import { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";

/** The first of these that an experiment ends with is that of all. */
const WORST_FIRST = [Exit.interrupted, Exit.failed, Exit.bad, Exit.cannotTell];

/**
 * Runs one after the other, until one is interrupted.
 *
 * @param isJson whether each prints a JSON document; they become one, with the names as its fields
 * @param run prints with the context that it gets
 */
export async function runEach(
  context: CliContext,
  names: readonly string[],
  isJson: boolean,
  run: (name: string, context: CliContext) => Promise<Exit>,
): Promise<Exit> {
  const exits = new Set<Exit>();
  const documents: string[] = [];
  for (const name of names) {
    const out = (text: string) => documents.push(`${JSON.stringify(name)}:${text.trim()}`);
    exits.add(await run(name, isJson ? { ...context, out } : context));
    if (exits.has(Exit.interrupted)) break;
  }
  if (isJson) context.out(`{${documents.join(",")}}\n`);
  return WORST_FIRST.find((exit) => exits.has(exit)) ?? Exit.ok;
}
