// Shortens the names of the compared stores (subjects) to what distinguishes them, for the report
// page and the terminal. engine-names.ts names the engines.
//
//  1. A cluster is named by the traits in which the clusters of the report differ, such as `r1 w2`.
//  2. In a report that also has other kinds of store on the same machine, the name is `cluster r1
//     w2`, or `cluster of memory` if there is only one cluster.

import type { Subject } from "../../analysis/groups.ts";
import { formatCountWithNoun, formatNames } from "../../format.ts";
import type { ClusterSettings, Row } from "../../model/result.ts";
import { getEngineLabel, getStore } from "../../stored/rows.ts";
import { formatClientCentres, formatDistances } from "../../stored/topology.ts";
import { abbreviateSettings, nameEngines } from "./engine-names.ts";

/** One setting of a cluster, as it stands in a name. */
interface Trait {
  readonly kind: "engine" | "nodes" | "level" | "disabled" | "other";
  /** For `disabled`, what is switched off. */
  readonly text: string;
}

export function shortenStoreNames(subjects: readonly Subject[]): Subject[] {
  const engines = nameSubjectEngines(subjects);
  const own = subjects.filter(isOwnCluster);
  const databases = subjects.filter((subject) => isExternalDatabase(getFirstRow(subject)));
  const named = subjects.map((subject) => {
    if (!own.includes(subject) && !databases.includes(subject)) {
      const { name } = engines.get(subject.engine)!;
      return { ...subject, name: name + subject.name.slice(subject.engine.length) };
    }
    // A database keeps its full name if the report also has a ringbench cluster.
    if (databases.includes(subject) && own.length > 0) return subject;
    const peers = own.filter((other) => isInStartGrid(other) === isInStartGrid(subject));
    const parts = own.includes(subject)
      ? nameCluster(subject, peers, own.length < subjects.length)
      : listDistinguishing(subject, databases).map(formatTrait);
    if (parts.length === 0) return subject;
    return { ...subject, parts, name: parts.join(" ") + subject.name.slice(subject.store.length) };
  });
  // Groups are formed by name, so stores that would share one keep their keys.
  const byName = Map.groupBy(named, ({ name }) => name);
  return named.map((subject, i) => (byName.get(subject.name)!.length > 1 ? subjects[i]! : subject));
}

/** Returns the names of the engines that did not run in a cluster, by their keys. */
export function nameSubjectEngines(subjects: readonly Subject[]) {
  const rows = subjects.map(getFirstRow).filter(({ cluster }) => cluster === undefined);
  return nameEngines(new Map(rows.map((row) => [row.engine, getStore(row)])));
}

function nameCluster(subject: Subject, all: readonly Subject[], isMixed: boolean): string[] {
  const row = getFirstRow(subject);
  const traits = listDistinguishing(subject, all);
  const disabled = traits.filter(({ kind }) => kind === "disabled").map(({ text }) => text);
  const parts = [
    ...traits.filter(({ kind }) => kind !== "disabled").map(formatTrait),
    ...(disabled.length > 0 ? [`no ${disabled.join(" or ")}`] : []),
  ];
  if (parts.length === 0) parts.push(...nameEnabledSwitches(all));
  const engine = getEngineLabel(row);
  if (isMixed && row.target !== "sim") {
    if (parts.length > 0) return ["cluster", ...parts];
    return engine === "cluster" ? [engine] : ["cluster of", engine];
  }
  return parts.length > 0 ? parts : [engine, ...listLevels(row.cluster!)];
}

/** If the other clusters differ only by `no hints` and the like, this one is `with hints`. */
function nameEnabledSwitches(all: readonly Subject[]): string[] {
  const traits = all.flatMap((subject) => listDistinguishing(subject, all));
  if (traits.length === 0 || traits.some(({ kind }) => kind !== "disabled")) return [];
  return [`with ${formatNames([...new Set(traits.map(({ text }) => text))])}`];
}

/** The user's own names stand for the settings, unless clusters with these names still differ. */
function listDistinguishing(subject: Subject, all: readonly Subject[]): Trait[] {
  const { aliases = [] } = getStore(getFirstRow(subject));
  const peers = aliases.length === 0 ? all : all.filter(({ engine }) => engine === subject.engine);
  return listTraits(subject).filter(({ kind, text }) => {
    const others = kind === "engine" || aliases.includes(text) ? all : peers;
    return others.some((other) => !listTraits(other).some((each) => each.text === text));
  });
}

const traitsBySubject = new WeakMap<Subject["rows"], Trait[]>();

/** Returns all that the name of a cluster or a database may have, beginning with its engine. */
export function listTraits(subject: Subject): Trait[] {
  return traitsBySubject.getOrInsertComputed(subject.rows, () => collectTraits(subject));
}

function collectTraits(subject: Subject): Trait[] {
  const row = getFirstRow(subject);
  const { aliases = [], settings = {} } = getStore(row);
  const cluster = row.cluster!;
  const create = (kind: Trait["kind"], texts: readonly (string | false | undefined)[]) => {
    return texts.flatMap((text): Trait[] => (text ? [{ kind, text }] : []));
  };
  const levels = listLevels(cluster);
  const engine = create("engine", [getEngineLabel(row)]);
  if (isExternalDatabase(row)) {
    const others = subject.labels.cluster.filter((label) => !levels.includes(label));
    const labels = [...aliases, ...others, ...subject.labels.others];
    return [...engine, ...create("level", levels), ...create("other", labels)];
  }
  const { nodes, n, hints, antiEntropy } = cluster;
  const assignments = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
  return [
    ...engine,
    ...create("other", aliases),
    ...create("nodes", [formatCountWithNoun(nodes, "node")]),
    ...create("other", [`n${n}`]),
    ...create("level", levels),
    ...create("other", listOtherSettings(cluster)),
    ...create("disabled", [hints === false && "hints", antiEntropy === false && "anti-entropy"]),
    ...create("other", [(row.target === "sim" || row.target === "processes") && row.target]),
    ...create(
      "other",
      assignments.map((text) => abbreviateSettings([text])),
    ),
    ...create("other", subject.labels.others),
  ];
}

/** A linearizable keyspace has no levels. */
export function listLevels(cluster: ClusterSettings): string[] {
  const { level, r, w, reads = cluster.readLevel, writes = cluster.writeLevel } = cluster;
  if (level !== undefined) return [level];
  return [
    ...(r === undefined ? (reads === undefined ? [] : [`reads ${reads}`]) : [`r${r}`]),
    ...(w === undefined ? (writes === undefined ? [] : [`writes ${writes}`]) : [`w${w}`]),
  ];
}

/** Leaves out the settings that have their defaults. */
function listOtherSettings(cluster: ClusterSettings): (string | false | undefined)[] {
  const { pr, pw, conflicts, fanOut, hedge, repair, sloppy, centres = {}, wanMs, slow } = cluster;
  const layout = Object.entries(centres).map(([name, nodes]) => `${name}:${nodes}`);
  return [
    pr !== undefined && `pr${pr}`,
    pw !== undefined && `pw${pw}`,
    conflicts !== "dvv" && conflicts,
    fanOut === "r" && "fan-out r",
    hedge && "hedged",
    repair !== undefined && repair !== "background" && `repair ${repair}`,
    cluster.digests !== undefined && (cluster.digests ? "digests" : "no digests"),
    layout.join("+"),
    sloppy && "sloppy",
    wanMs !== undefined && `${formatDistances(cluster)} apart`,
    formatClientCentres(cluster),
    cluster.latency,
    slow !== undefined && `slow ${slow}`,
  ];
}

export function formatTrait({ kind, text }: Trait): string {
  return kind === "disabled" ? `no ${text}` : text;
}

/** Returns the traits that all ringbench clusters share, or "" if no name has left them out. */
export function formatSharedTraits(subjects: readonly Subject[]): string {
  const clusters = subjects.filter(isOwnCluster);
  if (clusters.every(({ parts }) => parts === undefined)) return "";
  const shared = listTraits(clusters[0]!).filter(({ text }) => {
    return clusters.every((other) => listTraits(other).some((each) => each.text === text));
  });
  return shared.map(formatTrait).join(", ");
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

/** `start` shows its grid and its simulated cluster apart, so their names need not differ. */
function isInStartGrid(subject: Subject): boolean {
  return subject.hasChoices === true && getFirstRow(subject).rounds !== undefined;
}

function isOwnCluster(subject: Subject): boolean {
  const row = getFirstRow(subject);
  return row.cluster !== undefined && !isExternalDatabase(row);
}
