// Applies `conform --filter` to the cases of a suite.

import { describeUnknownName } from "../../../../workloads/nearest.ts";
import { UsageError } from "../../../system/usage.ts";

/** Returns the cases whose name contains `filter`. Throws UsageError for none. */
export function selectCases<Case extends { readonly name: string }>(
  cases: readonly Case[],
  filter = "",
): readonly Case[] {
  const chosen = cases.filter(({ name }) => name.includes(filter));
  if (chosen.length > 0) return chosen;
  const topics = [...new Set(cases.map(({ name }) => name.split(":")[0]!))];
  const unknown = describeUnknownName("case topic", filter, topics);
  throw new UsageError(`${unknown} (${topics.join(", ")})`);
}
