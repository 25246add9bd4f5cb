// The relations between the results of a site: which results are withdrawn, which repeat
// (reproduce) other results, and which store versions are outdated. A result's "address" is its
// permanent ID on the site, and `by` is its publisher.

import type { Notice } from "../../model/commands/publish.ts";
import type { QuestionRanking, RankedStore, Summary } from "./summary.ts";

export interface ListedResult extends Summary {
  /**
   * The address of the result that this one claims to repeat but whose rows it has copied. If set,
   * `repeats` is absent.
   */
  readonly copies?: string;
  /** Present if the result has been withdrawn or corrected. */
  readonly notice: Notice | undefined;
  /** The repeats of this result that have not been withdrawn or corrected. */
  readonly repeatedBy: readonly Pick<Summary, "address" | "by" | "machine" | "repeats">[];
}

/** One result's ranking for one question (a workload on a kind of machine). */
export interface QuestionEntry {
  readonly listed: ListedResult;
  readonly ranking: QuestionRanking;
}

/** Returns all results with their notices and repeats, newest first. */
export function listSiteResults(
  summaries: readonly Summary[],
  notices: ReadonlyMap<string, Notice>,
): ListedResult[] {
  const sorted = markCopies(summaries).toSorted((a, b) => {
    return a.startedAt + a.address < b.startedAt + b.address ? 1 : -1;
  });
  const current = sorted.filter(({ address }) => !notices.has(address));
  const repeats = Map.groupBy(current, (summary) => summary.repeats?.address);
  return sorted.map((summary) => ({
    ...summary,
    notice: notices.get(summary.address),
    repeatedBy: (repeats.get(summary.address) ?? []).map(({ address, by, machine, repeats }) => {
      return { address, by, machine, repeats: repeats! };
    }),
  }));
}

function markCopies(summaries: readonly Summary[]): (Summary & Pick<ListedResult, "copies">)[] {
  const byAddress = new Map(summaries.map((summary) => [summary.address, summary]));
  return summaries.map((summary) => {
    const { repeats, ...others } = summary;
    const original = repeats && byAddress.get(repeats.address);
    const isCopy = original?.fingerprints.some((each) => summary.fingerprints.includes(each));
    return original && isCopy ? { ...others, copies: original.address } : summary;
  });
}

/** Groups the entries by question, newest first, including withdrawn and corrected results. */
export function groupByQuestion(all: readonly ListedResult[]): Map<string, QuestionEntry[]> {
  const entries = all.flatMap((listed) => listed.standings.map((ranking) => ({ listed, ranking })));
  return Map.groupBy(entries, ({ ranking }) => ranking.question);
}

export function isCurrentEntry({ listed }: QuestionEntry): boolean {
  return listed.notice === undefined;
}

/**
 * Counts the other publishers whose repeats agree with this result. Each name counts once, and
 * anonymous repeats do not count.
 */
export function countAgreeingPublishers({ by, repeatedBy }: ListedResult): number {
  const agreed = repeatedBy.filter(({ repeats }) => repeats?.outcome === "agrees");
  const names = new Set(agreed.flatMap((each) => each.by?.trim().toLowerCase() ?? []));
  names.delete(by?.trim().toLowerCase() ?? "");
  return names.size;
}

export function getResultStatus({ notice }: ListedResult): "current" | "corrected" | "withdrawn" {
  if (notice === undefined) return "current";
  return notice.correctedBy === undefined ? "withdrawn" : "corrected";
}

/** Returns a predicate that tests whether the entries include a newer version of a store. */
export function createOutdatedPredicate(
  entries: readonly QuestionEntry[],
): (store: RankedStore) => boolean {
  const newest = new Map<string, RankedStore>();
  for (const each of entries.filter(isCurrentEntry).flatMap(({ ranking }) => ranking.stores)) {
    const known = newest.get(each.store);
    if (known === undefined || compareVersions(each, known) > 0) newest.set(each.store, each);
  }
  return (each) => {
    const known = newest.get(each.store) ?? each;
    const areDated = each.committedAt !== undefined && known.committedAt !== undefined;
    return (areDated ? compareVersions : compareReleases)(each, known) < 0;
  };
}

const NUMERIC = new Intl.Collator("en", { numeric: true });

function compareReleases(left: RankedStore, right: RankedStore): number {
  if (left.version === right.version) return 0;
  return NUMERIC.compare(left.version.split("+")[0]!, right.version.split("+")[0]!);
}

export function compareVersions(left: RankedStore, right: RankedStore): number {
  const ours = left.committedAt ?? "";
  const theirs = right.committedAt ?? "";
  return compareReleases(left, right) || Number(ours > theirs) - Number(ours < theirs);
}

/**
 * Selects the entries of one question that the front page shows: the newest, and each older entry
 * unless a single newer entry ranks all of its stores. This keeps a later result for two slow
 * stores from hiding the leader.
 */
export function selectFrontPageEntries(entries: readonly QuestionEntry[]): QuestionEntry[] {
  const current = entries.filter(isCurrentEntry);
  const ranked = current.filter((entry) => entry.ranking.leaders.length > 0);
  const shown: QuestionEntry[] = [];
  for (const entry of ranked) {
    const isCovered = shown.some((newer) => {
      const names = newer.ranking.stores.map(({ name }) => name);
      return entry.ranking.stores.every(({ name }) => names.includes(name));
    });
    if (!isCovered) shown.push(entry);
  }
  return shown.length > 0 ? shown : current.slice(0, 1);
}
