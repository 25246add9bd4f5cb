// Shortens store names to the parts that distinguish them, for the report page and the terminal.
//
//  1. Tokens that all clusters of a report share are omitted: `memory x3 n3 r1 w2 lww` becomes `r1
//     w2` if the clusters differ only in R and W.
//  2. In a report that also has other kinds of store on the same machine, the name is `cluster r1
//     w2`, or `cluster of memory` if there is only one cluster.
//  3. Variants of an engine are named by the settings that differ: `lsm tiered` and `lsm leveled`,
//     or `lsm memtableBytes=65536` if the value alone would be unclear.

import type { Subject } from "../analysis/groups.ts";
import type { Row } from "../model/result.ts";

/** Splits a name into tokens. The two-word settings `repair X` and `fan-out X` stay one token. */
const BETWEEN_WORDS = /(?<!\b(?:repair|fan-out)) /;

/** A consistency level that applies only to reads or only to writes, as in `rLOCAL_ONE`. */
const OWN_LEVEL = /^([rw])([A-Z_]+)$/;
const SIDES: Readonly<Record<string, string>> = { r: "reads", w: "writes" };

export function shortStoreNames(all: readonly Subject[]): Subject[] {
  const subjects = shortVariantNames(all);
  const isMixed = subjects.some((subject) => !isCluster(subject) || isOfOthers(rowOf(subject)));
  const [ours, theirs] = [sharedWords(subjects, false), sharedWords(subjects, true)];
  return subjects.map((subject) => {
    const isOthers = isOfOthers(rowOf(subject));
    // An external database keeps its full name if the report also has a ringbench cluster.
    if (!isCluster(subject) || (isOthers && ours !== undefined)) return subject;
    const shared = isOthers ? theirs : ours;
    const words = subject.store.split(BETWEEN_WORDS);
    const own = words.filter((word) => !shared!.has(word)).map(wordText);
    const rest = subject.name.slice(subject.store.length);
    if (isOthers || !isMixed || rowOf(subject).target === "sim") {
      return { ...subject, name: (own.length > 0 ? own : words.map(wordText)).join(" ") + rest };
    }
    const [engine] = words;
    const only = engine === "cluster" ? engine : `cluster of ${engine}`;
    return { ...subject, name: (own.length === 0 ? only : `cluster ${own.join(" ")}`) + rest };
  });
}

/** Omits from the names the settings that all variants of an engine share. */
function shortVariantNames(subjects: readonly Subject[]): Subject[] {
  const engines = subjects.filter((subject) => !isCluster(subject));
  const byEngine = Map.groupBy(engines, engineOf);
  return subjects.map((subject) => {
    if (isCluster(subject)) return subject;
    const all = byEngine.get(engineOf(subject))!.map(settingsOf);
    const telling = [...new Set(all.flatMap(Object.keys))].filter((name) => {
      return new Set(all.map((settings) => settings[name])).size > 1;
    });
    if (telling.length === 0) return subject;
    const isWord = all.every((settings) => !/^(\d|true$|false$)/.test(settings[telling[0]!] ?? ""));
    const words = telling.flatMap((name) => {
      const value = settingsOf(subject)[name];
      if (value === undefined) return [];
      return telling.length === 1 && isWord ? [value] : [`${name}=${value}`];
    });
    const rest = subject.name.slice(subject.engine.length);
    return { ...subject, name: [engineOf(subject), ...words].join(" ") + rest };
  });
}

/** Splits a name into the engine and its settings: `lsm compaction=tiered memtableBytes=65536`. */
const BETWEEN_SETTINGS = / (?=\w+=)/;

function engineOf({ engine }: Subject): string {
  return engine.split(BETWEEN_SETTINGS)[0]!;
}

function settingsOf({ engine }: Subject): Readonly<Record<string, string>> {
  const [, ...words] = engine.split(BETWEEN_SETTINGS);
  return Object.fromEntries(words.map((word) => /^(\w+)=(.*)$/s.exec(word)!.slice(1)));
}

/**
 * Returns the tokens omitted from the short names of ringbench clusters, or "" if there are none.
 */
export function leftOutWords(subjects: readonly Subject[]): string {
  const isShort = subjects.some((each) => isCluster(each) && !each.name.startsWith(each.store));
  return isShort ? [...(sharedWords(subjects, false) ?? [])].map(wordText).join(" ") : "";
}

/**
 * Returns whether the row measured an external database. Such a row has the database's own
 * consistency levels instead of ringbench's quorum settings.
 */
export function isOfOthers({ cluster }: Row): boolean {
  return cluster?.reads !== undefined;
}

function rowOf({ rows }: Subject): Row {
  return rows.values().next().value!;
}

function isCluster({ rows }: Subject): boolean {
  return [...rows].every((row) => row.cluster !== undefined && row.target !== undefined);
}

/**
 * Returns the name tokens shared by all external databases, or by all ringbench clusters. Returns
 * undefined if the report has no store of that kind.
 */
function sharedWords(subjects: readonly Subject[], ofOthers: boolean): Set<string> | undefined {
  const same = subjects.filter((each) => isCluster(each) && isOfOthers(rowOf(each)) === ofOthers);
  const [first, ...others] = new Set(same.map(({ store }) => store));
  const words = others.map((name) => new Set(name.split(BETWEEN_WORDS)));
  const common = first?.split(BETWEEN_WORDS).filter((word) => words.every((own) => own.has(word)));
  return common && new Set(common);
}

function wordText(word: string): string {
  return word.replace(OWN_LEVEL, (_, side: string, level: string) => `${SIDES[side]} ${level}`);
}
