// Applies `conform --filter` to the cases of a suite.

import { describeUnknownName } from "../../../../workloads/nearest.ts";
import { UsageError } from "../../../system/usage.ts";
import formerNames from "./former-case-names.json" with { type: "json" };

/**
 * Maps the name of a case to its name in earlier releases. Those releases printed it in the command
 * that reproduces a failure, so users' scripts may still filter by it.
 */
const FORMER_NAMES: Readonly<Record<string, string>> = formerNames;

/** Returns the cases whose current or former name contains `filter`. Throws UsageError for none. */
export function selectCases<Case extends { readonly name: string }>(
  cases: readonly Case[],
  filter = "",
): readonly Case[] {
  const chosen = cases.filter(
    ({ name }) => name.includes(filter) || FORMER_NAMES[name]?.includes(filter),
  );
  if (chosen.length > 0) return chosen;
  const topics = [...new Set(cases.map(({ name }) => name.split(":")[0]!))];
  const unknown = describeUnknownName("case topic", filter, topics);
  throw new UsageError(`${unknown} (${topics.join(", ")})`);
}
