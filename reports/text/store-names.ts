// Shortens the names of the compared stores (subjects) to the parts that distinguish them, for the
// report page and the terminal.
//
//  1. Tokens that all clusters of a report share are omitted: `memory x3 n3 r1 w2 lww` becomes `r1
//     w2` if the clusters differ only in R and W.
//  2. In a report that also has other kinds of store on the same machine, the name is `cluster r1
//     w2`, or `cluster of memory` if there is only one cluster.
//  3. Variants of an engine are named by the settings that differ: `lsm tiered` and `lsm leveled`,
//     or `lsm memtableBytes=65536` if the value alone would be unclear.

import type { Subject } from "../analysis/groups.ts";
import { formatCountWithNoun, formatNames } from "../format.ts";
import type { Row } from "../model/result.ts";

/** Splits a name into tokens. Two-word settings such as `repair X` and `slow X` stay one token. */
const TOKEN_SEPARATOR = /(?<!\b(?:repair|fan-out|slow|no)) /;

/** A consistency level that applies only to reads or only to writes, as in `rLOCAL_ONE`. */
const ONE_SIDED_LEVEL = /^([rw])([A-Z_]+)$/;
const SIDES: Readonly<Record<string, string>> = { r: "reads", w: "writes" };

export function splitStoreName(name: string): string[] {
  return name.split(TOKEN_SEPARATOR);
}

export function shortenStoreNames(all: readonly Subject[]): Subject[] {
  const subjects = shortenVariantNames(all);
  const isMixed = subjects.some(
    (subject) => !isCluster(subject) || isExternalDatabase(getFirstRow(subject)),
  );
  const [clusterTokens, externalTokens] = [
    findSharedTokens(subjects, false),
    findSharedTokens(subjects, true),
  ];
  return subjects.map((subject) => {
    const isExternal = isExternalDatabase(getFirstRow(subject));
    // An external database keeps its full name if the report also has a ringbench cluster.
    if (!isCluster(subject) || (isExternal && clusterTokens !== undefined)) return subject;
    const shared = isExternal ? externalTokens : clusterTokens;
    const tokens = subject.store.split(TOKEN_SEPARATOR);
    const distinguishing = tokens
      .filter((token) => !shared!.has(token))
      .map((token) =>
        formatToken(token).replace(/^x(\d+)$/, (_, count) =>
          formatCountWithNoun(Number(count), "node"),
        ),
      );
    const both = distinguishing.indexOf("no hints");
    if (both >= 0 && distinguishing[both + 1] === "no anti-entropy")
      distinguishing.splice(both, 2, "no hints or anti-entropy");
    if (distinguishing.length === 0 && !isExternal)
      distinguishing.push(...nameEnabledSwitches(subjects, shared!));
    const suffix = subject.name.slice(subject.store.length);
    if (isExternal || !isMixed || getFirstRow(subject).target === "sim") {
      return {
        ...subject,
        name:
          (distinguishing.length > 0 ? distinguishing : tokens.map(formatToken)).join(" ") + suffix,
      };
    }
    const [engine] = tokens;
    const soleName = engine === "cluster" ? engine : `cluster of ${engine}`;
    return {
      ...subject,
      name:
        (distinguishing.length === 0 ? soleName : `cluster ${distinguishing.join(" ")}`) + suffix,
    };
  });
}

/** If the other clusters differ only by `no hints` and the like, this one is `with hints`. */
function nameEnabledSwitches(subjects: readonly Subject[], shared: ReadonlySet<string>): string[] {
  const own = subjects.filter((each) => isCluster(each) && !isExternalDatabase(getFirstRow(each)));
  const tokens = new Set(own.flatMap(({ store }) => splitStoreName(store)));
  for (const token of shared) tokens.delete(token);
  const switches = [...tokens].flatMap((token) => /^no (.+)/.exec(token)?.[1] ?? []);
  return tokens.size > 0 && switches.length === tokens.size
    ? [`with ${formatNames(switches)}`]
    : [];
}

/** Omits from the names the settings that all variants of an engine share. */
function shortenVariantNames(subjects: readonly Subject[]): Subject[] {
  const engines = subjects.filter((subject) => !isCluster(subject));
  const byEngine = Map.groupBy(engines, getEngineName);
  return subjects.map((subject) => {
    if (isCluster(subject)) return subject;
    const all = byEngine.get(getEngineName(subject))!.map(parseSettings);
    const distinguishing = [...new Set(all.flatMap(Object.keys))].filter((name) => {
      return new Set(all.map((settings) => settings[name])).size > 1;
    });
    if (distinguishing.length === 0) return subject;
    const isSelfExplanatory = all.every(
      (settings) => !/^(\d|true$|false$)/.test(settings[distinguishing[0]!] ?? ""),
    );
    const tokens = distinguishing.flatMap((name) => {
      const value = parseSettings(subject)[name];
      if (value === undefined) return [];
      return distinguishing.length === 1 && isSelfExplanatory ? [value] : [`${name}=${value}`];
    });
    const suffix = subject.name.slice(subject.engine.length);
    return { ...subject, name: [getEngineName(subject), ...tokens].join(" ") + suffix };
  });
}

/** Splits a name into the engine and its settings: `lsm compaction=tiered memtableBytes=65536`. */
const SETTING_SEPARATOR = / (?=\w+=)/;

function getEngineName({ engine }: Subject): string {
  return engine.split(SETTING_SEPARATOR)[0]!;
}

function parseSettings({ engine }: Subject): Readonly<Record<string, string>> {
  const [, ...tokens] = engine.split(SETTING_SEPARATOR);
  return Object.fromEntries(tokens.map((token) => /^(\w+)=(.*)$/s.exec(token)!.slice(1)));
}

/**
 * Returns the tokens omitted from the short names of ringbench clusters, or "" if there are none.
 */
export function formatOmittedTokens(subjects: readonly Subject[]): string {
  const isShort = subjects.some((each) => isCluster(each) && !each.name.startsWith(each.store));
  return isShort ? [...(findSharedTokens(subjects, false) ?? [])].map(formatToken).join(" ") : "";
}

/**
 * Returns whether the row measured an external database. Such a row has the database's own
 * consistency levels instead of ringbench's quorum settings.
 */
export function isExternalDatabase({ cluster }: Row): boolean {
  return cluster?.reads !== undefined;
}

function getFirstRow({ rows }: Subject): Row {
  return rows.values().next().value!;
}

function isCluster({ rows }: Subject): boolean {
  return [...rows].every((row) => row.cluster !== undefined && row.target !== undefined);
}

/**
 * Returns the name tokens shared by all external databases, or by all ringbench clusters. Returns
 * undefined if the report has no store of that kind.
 */
function findSharedTokens(
  subjects: readonly Subject[],
  isExternal: boolean,
): Set<string> | undefined {
  const same = subjects.filter(
    (each) => isCluster(each) && isExternalDatabase(getFirstRow(each)) === isExternal,
  );
  const [first, ...others] = new Set(same.map(({ store }) => store));
  const tokens = others.map((name) => new Set(name.split(TOKEN_SEPARATOR)));
  const common = first
    ?.split(TOKEN_SEPARATOR)
    .filter((token) => tokens.every((own) => own.has(token)));
  return common && new Set(common);
}

function formatToken(token: string): string {
  return token.replace(
    ONE_SIDED_LEVEL,
    (_, side: string, level: string) => `${SIDES[side]} ${level}`,
  );
}
