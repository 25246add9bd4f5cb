// Puts the command that made a result into it, for `run RESULT` (command-again.ts), with every
// default that is a single value, since defaults change.

import type { Command } from "commander";
import { addressOf } from "../../../reports/analysis/address.ts";
import type { JudgedClaim } from "../../../reports/model/claims.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import type { ResultFacts } from "../../measure/result.ts";
import { defaultsOf, type EngineRun } from "../../plan/engine-defaults.ts";
import { collectModules } from "../../plan/user-modules.ts";
import { hasEffect } from "../../spec/idle.ts";
import type { TargetKind } from "../../spec/targets.ts";
import type { CliContext } from "../context.ts";
import { verbOf } from "../program.ts";
import { type SavedFlags, savedFlags } from "./given-flags.ts";
import { SettingOption } from "./setting-flags.ts";

/** The flag and its help. */
export const WITH_CODE = [
  "--with-code",
  "let the result carry the code of your own engines and compaction policies",
] as const;

interface Measured {
  readonly rows: readonly Row[];
  /** One for each engine, cache and cluster at least. */
  readonly runs: readonly EngineRun[];
  /** Defaults that follow from other flags; undefined for those that have none here. */
  readonly own?: SomeFlags;
  /** Flags that say more than those that were given, or are not needed beside them. */
  readonly instead?: SomeFlags;
}

type SomeFlags = Readonly<Record<string, SavedFlags[string] | undefined>>;

type Repeating = "argv" | "experiment" | "engineDefaults" | "modules" | "claims" | "repeats";

/** The fields of a result that repeat it, and its comparison with the result that it repeats. */
export async function repeatable(
  context: CliContext,
  command: Command,
  { rows, runs, own, instead }: Measured,
): Promise<Pick<ResultFacts, Repeating | "agreement">> {
  const modules = collectModules(runs, command.opts<{ withCode?: true }>().withCode === true);
  const targets = runs.map(({ target = "engine" }) => target);
  const { claims, agreement } = await comparedWith(context, context.earlier, rows);
  const flags = {
    ...standardFlagsOf(command, targets),
    ...own,
    ...savedFlags(command),
    ...instead,
  };
  const written = Object.entries(flags).flatMap(([name, values = []]) => {
    const [first, ...others] = [values].flat();
    return first === undefined ? [] : [[name, others.length === 0 ? first : values]];
  });
  return {
    ...{ argv: context.argv, experiment: { [verbOf(command)]: Object.fromEntries(written) } },
    engineDefaults: await defaultsOf(runs),
    ...(modules.length > 0 && { modules }),
    ...(claims.length > 0 && { claims }),
    ...(agreement && { agreement }),
    ...(context.earlier && { repeats: addressOf(context.earlier) }),
  };
}

/** Checks the figures of an earlier result by these rows. */
export async function comparedWith(
  { warn }: CliContext,
  earlier: Result | undefined,
  rows: readonly Row[],
): Promise<{ claims: JudgedClaim[]; agreement?: Result["agreement"] }> {
  if (earlier === undefined) return { claims: [] };
  const { judgeAgain } = await import("../../methods/claims/evaluate.ts");
  const compared = judgeAgain(earlier, rows);
  if (compared.claims.length === 0) {
    const why = "an order of speeds takes repeats, and amplification no compactions that are due";
    warn(`the result has nothing to compare: ${why}`);
  }
  return compared;
}

function standardFlagsOf(command: Command, targets: readonly TargetKind[]): SavedFlags {
  const given = command.opts<Readonly<Record<string, unknown>>>();
  const isIdle = ({ path }: SettingOption["setting"]) => {
    if (path === "load.arrivals") return given.rate === undefined;
    // Votes decide on such keys.
    if (path.startsWith("consistency.") && given.conflicts === "linearizable") return true;
    return !targets.some((target) => hasEffect(path, target));
  };
  const defaults = command.options.flatMap((option) => {
    const isSetting = option instanceof SettingOption;
    const value = isSetting ? option.standard : option.defaultValue;
    if (typeof value !== "string" || (isSetting && isIdle(option.setting))) return [];
    return [[option.name(), value]];
  });
  return Object.fromEntries(defaults);
}
