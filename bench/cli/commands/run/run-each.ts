// `run published`: runs several experiments with one command.

import { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";

/** Exit codes by priority: the overall code is the first of these that any experiment returned. */
const WORST_FIRST = [Exit.interrupted, Exit.failed, Exit.bad, Exit.inconclusive];

/**
 * Runs the experiments in sequence, and stops if one is interrupted.
 *
 * @param isJson whether each prints a JSON document; they are merged into one object, keyed by name
 * @param run runs one experiment; it must print through the context that it receives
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
    // Only the last experiment suggests a next command.
    const own: CliContext = name === names.at(-1) ? context : { ...context, hasSuccessor: true };
    exits.add(await run(name, isJson ? { ...own, out } : own));
    if (exits.has(Exit.interrupted)) break;
  }
  if (isJson) context.out(`{${documents.join(",")}}\n`);
  return WORST_FIRST.find((exit) => exits.has(exit)) ?? Exit.ok;
}
