// Finds the factors of an experiment: the settings that distinguish its runs from each other.

import { redactPasswords } from "../../reports/redaction/commands.ts";
import { splitEngineName } from "../spec/engine-list.ts";
import { hasEffect } from "../spec/unused-settings.ts";
import { toClusterFactors } from "../stores/cluster/measured-cluster.ts";
import { startsNodeProcesses } from "../targets.ts";
import { pickAccess } from "./access.ts";
import { type Combination, NAMED_GROUPS, type RunSettings } from "./combinations.ts";
import { formatLatencyLimits } from "./find-rate.ts";

/** Setting values, keyed by their names in the file. */
export type Factors = Readonly<Record<string, string | number>>;

interface CombinedRun {
  readonly run: RunSettings;
  readonly combination: Combination;
}

/** Removes duplicate runs, and annotates each remaining run with the settings that vary. */
export function deduplicateRuns<Run extends CombinedRun>(
  all: readonly Run[],
): (Run & { readonly factors: Factors })[] {
  const byKey = Map.groupBy(all, ({ run, combination }) => {
    const { load, sequence } = combination;
    return JSON.stringify([run, load.highest, sequence, getAliases(combination)]);
  });
  const distinct = [...byKey.values()].map(([first]) => first!);
  const names = distinct.map(({ combination }) => getAliases(combination));
  const hasSequence = distinct.some(({ combination }) => combination.sequence !== undefined);
  const addresses = [...new Set(distinct.flatMap(({ run }) => run.store?.address ?? []))];
  const settings = distinct.map(({ run, combination }, i) => {
    // The same workload is another measurement after other workloads.
    const sequence = hasSequence && { sequence: combination.sequence?.workloads.join() ?? "none" };
    const login = numberLogin(run, addresses);
    return { ...collectFactors(run, combination), ...login, ...sequence, ...names[i] };
  });
  const distinguishing = dropAliasedSettings(keepVaryingSettings(settings), names);
  return distinct.map((each, i) => ({ ...each, factors: { ...distinguishing[i], ...names[i] } }));
}

/** The factor `store` has no credentials, so addresses that differ only in them get a number. */
function numberLogin({ store }: RunSettings, addresses: readonly string[]): Factors {
  const { address } = store ?? {};
  if (address === undefined) return {};
  const same = addresses.filter((other) => redactPasswords(other) === redactPasswords(address));
  return same.length > 1 ? { login: same.indexOf(address) + 1 } : {};
}

/** Returns the aliases (`as`) of a combination's entries by group, to distinguish runs. */
function getAliases(combination: Combination): Factors {
  // The alias of a sequence cannot name its workloads, which must stay distinct.
  const isSequence = (combination.sequence?.workloads.length ?? 0) > 1;
  const names = NAMED_GROUPS.map((group) => {
    const name = group === "workload" && isSequence ? "sequence" : group;
    return [name, combination[`${group}.as`]] as const;
  });
  return Object.fromEntries(names.filter(([, as]) => as !== undefined)) as Factors;
}

/** Drops settings that an alias already determines, if every entry of its group has an alias. */
function dropAliasedSettings(all: readonly Factors[], names: readonly Factors[]): Factors[] {
  const groups = NAMED_GROUPS.filter((group) => names.every((each) => each[group] !== undefined));
  const settings = new Set(all.flatMap((each) => Object.keys(each)));
  const isImpliedByAlias = (setting: string) => {
    if (ENGINE_FACTOR_PATTERN.test(setting)) return false;
    return groups.some((group) => {
      const values = Map.groupBy(all.keys(), (i) => names[i]![group]);
      return [...values.values()].every((same) => {
        return new Set(same.map((i) => all[i]![setting])).size === 1;
      });
    });
  };
  const left = new Set([...settings].filter((setting) => !isImpliedByAlias(setting)));
  return all.map((each) => pick(each, left));
}

/** Matches the settings that are part of a row's engine name, and are therefore never dropped. */
const ENGINE_FACTOR_PATTERN = /^(engine|target)$|\./;

/** Returns all settings of a run, with values short enough for a legend. */
function collectFactors(run: RunSettings, combination: Combination): Factors {
  if (run.computed !== undefined) {
    const { kind: _, ...settings } = run.computed;
    return { target: run.target, workload: run.workload.name, ...settings };
  }
  const { cluster, offer } = run;
  const { name, warmupOperations, properties, conditions: __, draw: ___, ...sizes } = run.workload;
  const { warmup, warmupTime: ____, ...requested } = combination.workload;
  const { highest, rate, arrivals: _, thinkTime, speed, ...rest } = combination.load;
  const { writeRate, recordLatency, ...others } = rest;
  return {
    target: run.target,
    engine: run.as ?? run.engine,
    ...getStoreFactors(run),
    ...getEngineFactors(run),
    durability: run.durability,
    cacheBytes: run.cacheBytes,
    ...(run.memoryBytes === undefined ? {} : { memoryBytes: run.memoryBytes }),
    ...(cluster === undefined ? {} : toClusterFactors(cluster)),
    ...getSwitchFactors(run),
    workload: name,
    ...getEffectiveFactors(
      // A run that is limited only by time has `operations` set to 0.
      { ...run, ...sizes, operations: sizes.operations || undefined },
      { ...sizes, ...requested },
    ),
    // A run omits the default ratio, but as a list value it must appear like any other.
    ...(requested.compressionRatio !== undefined && {
      compressionRatio: requested.compressionRatio,
    }),
    ...(pickAccess(requested) as Factors),
    ...(warmup === undefined ? {} : { warmupOperations }),
    ...properties,
    ...getEffectiveFactors(run, others),
    ...(writeRate === undefined ? {} : { writeRate }),
    ...(recordLatency === undefined ? {} : { recordLatency: String(recordLatency) }),
    ...(thinkTime === undefined ? {} : { thinkMs: thinkTime }),
    ...(rate === undefined ? {} : { rate: formatRateFactor(rate) }),
    ...(highest === undefined ? {} : { rate: `highest with ${formatLatencyLimits(highest)}` }),
    ...(speed === undefined ? {} : { speed }),
    ...(offer.kind === "closed" || speed !== undefined ? {} : { arrivals: offer.arrivals }),
    ...(combination.faults === undefined ? {} : { faults: combination.faults.name }),
  };
}

/**
 * Keeps only the settings that have several values. If two runs would then look identical, because
 * a setting is missing from one of them, the settings in which they differ are kept too.
 */
function keepVaryingSettings(all: readonly Factors[]): Factors[] {
  const names = [...new Set(all.flatMap((settings) => Object.keys(settings)))];
  const distinguishing = new Set(
    names.filter((name) => {
      const values = all.map((settings) => settings[name]).filter((value) => value !== undefined);
      return new Set(values).size > 1;
    }),
  );
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    const first = new Map<string, Factors>();
    for (const settings of all) {
      const key = JSON.stringify(pick(settings, distinguishing));
      const other = first.getOrInsert(key, settings);
      for (const name of names) {
        if (other[name] === settings[name] || distinguishing.has(name)) continue;
        distinguishing.add(name);
        hasChanged = true;
      }
    }
  }
  return all.map((settings) => pick(settings, distinguishing));
}

function pick(settings: Factors, names: ReadonlySet<string>): Factors {
  return Object.fromEntries(Object.entries(settings).filter(([name]) => names.has(name)));
}

/** Omits a switch on targets that do not let the experiment set it. */
function getSwitchFactors({ target, cluster }: RunSettings): Factors {
  const format = (isOn = true) => (isOn ? "on" : "off");
  return {
    ...(hasEffect("cluster.hints", target) && { hints: format(cluster?.hints) }),
    ...(startsNodeProcesses(target) && { antiEntropy: format(cluster?.antiEntropy) }),
  };
}

function getStoreFactors({ store }: RunSettings): Factors {
  if (store === undefined) return {};
  const { address, nodes, replicas, reads, writes } = store;
  const location = address === undefined ? {} : { store: redactPasswords(address) };
  return {
    ...location,
    ...(nodes && { nodes }),
    replicas,
    ...(reads && { reads }),
    ...(writes && { writes }),
  };
}

/**
 * Returns a run's effective values for the settings of a group, under the run's field names.
 *
 * @param requested the group as specified, including settings that the target ignores and boolean
 *        settings that are off
 */
function getEffectiveFactors(run: object, requested: object): Factors {
  const fields = run as Readonly<Record<string, unknown>>;
  const values = Object.entries(requested).map(([name, value]) => {
    return [name, typeof value === "boolean" ? String(fields[name] === true) : fields[name]];
  });
  return Object.fromEntries(values.filter(([, value]) => value !== undefined));
}

/** Names settings as in `--setting`, since two engines may use a name with different meanings. */
function getEngineFactors({ engine, engineSettings }: RunSettings): Factors {
  // A factor can become part of a baseline's key, which is the same for all versions.
  const prefix = splitEngineName(engine).engine;
  const own = Object.entries(engineSettings).map(([name, value]) => {
    return [`${prefix}.${name}`, typeof value === "boolean" ? String(value) : value];
  });
  return Object.fromEntries(own);
}

function formatRateFactor(rate: NonNullable<Combination["load"]["rate"]>): string | number {
  if (typeof rate === "number") return rate;
  const { from, to, over, steps } = rate;
  return `${from} to ${to} over ${over / 1000} s${steps === undefined ? "" : ` in ${steps} steps`}`;
}
