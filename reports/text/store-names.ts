// Names stores as people tell them apart, for the page and the terminal.
//
//  1. What all clusters of a report have in common is in no name: `memory x3 n3 r1 w2 lww` is
//     `r1 w2` where all the others have three nodes too.
//  2. Beside other stores on the same machine it is `cluster r1 w2`, or `cluster of memory` if it
//     is the only one.
//  3. An engine with several settings is named by those that differ: `lsm tiered` and
//     `lsm leveled`, or `lsm memtableBytes=65536` if a value says nothing alone.

import type { Subject } from "../analysis/groups.ts";
import type { Row } from "../model/result.ts";

/** Settings of two words count as one. */
const BETWEEN_WORDS = /(?<!\b(?:repair|fan-out)) /;

/** A level of reads or writes alone, as in `rLOCAL_ONE`. */
const OWN_LEVEL = /^([rw])([A-Z_]+)$/;
const SIDES: Readonly<Record<string, string>> = { r: "reads", w: "writes" };

export function shortStoreNames(all: readonly Subject[]): Subject[] {
  const subjects = shortVariantNames(all);
  const isMixed = subjects.some((subject) => !isCluster(subject) || isOfOthers(rowOf(subject)));
  const [ours, theirs] = [sharedWords(subjects, false), sharedWords(subjects, true)];
  return subjects.map((subject) => {
    const isOthers = isOfOthers(rowOf(subject));
    // Without its first word nobody knows another database beside ours.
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

/** What all variants of an engine have in common is in no name. */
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

/** The engine, then its settings: `lsm compaction=tiered memtableBytes=65536`. */
const BETWEEN_SETTINGS = / (?=\w+=)/;

function engineOf({ engine }: Subject): string {
  return engine.split(BETWEEN_SETTINGS)[0]!;
}

function settingsOf({ engine }: Subject): Readonly<Record<string, string>> {
  const [, ...words] = engine.split(BETWEEN_SETTINGS);
  return Object.fromEntries(words.map((word) => /^(\w+)=(.*)$/s.exec(word)!.slice(1)));
}

/** What the short names of our clusters leave out, if they do; empty otherwise. */
export function leftOutWords(subjects: readonly Subject[]): string {
  const isShort = subjects.some((each) => isCluster(each) && !each.name.startsWith(each.store));
  return isShort ? [...(sharedWords(subjects, false) ?? [])].map(wordText).join(" ") : "";
}

/** Other databases have levels of their own, and not our policies. */
export function isOfOthers({ cluster }: Row): boolean {
  return cluster?.reads !== undefined;
}

function rowOf({ rows }: Subject): Row {
  return rows.values().next().value!;
}

function isCluster({ rows }: Subject): boolean {
  return [...rows].every((row) => row.cluster !== undefined && row.target !== undefined);
}

/** The words that all clusters have, of ours or of others; undefined if there are none. */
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
