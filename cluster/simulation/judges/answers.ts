// Checks the metadata of responses.
//
// Rules for the replicas that a response lists. They must all hold for some ring of the run:
//  A1. Primaries are replicas of the key, fallbacks are not, and no node is listed twice. Strict
//      quorums have no fallbacks, except for the one that stores a write at level ANY. The listed
//      data centres are those of the listed nodes.
//  A2. The number of nodes satisfies the level, in total and per data centre (quorums.ts). Local
//      levels refer to the client's data centre, or else the coordinator's. A multi-key response
//      lists all nodes that responded for any key, and must include enough possible replicas of
//      each key.
//  A3. A write that was executed only once is among the values returned after it; with
//      last-write-wins there is only one value.
//
// Rules for multi-key responses (each key is also checked as a single get):
//  M1. A multi-key get returns exactly the requested keys, in the order of the request.
//  M2. A page of a scan begins at the first key of the range, or at `next` of the previous page. It
//      has at most the requested number of keys.
//  M3. The keys of a page are strictly ascending and within its bounds. Together with M2, this
//      means that no key is returned twice.
//  M4. A key returned by a scan is one that clients write, and has a value.

import type { Verdict, Violation } from "../../checking/history.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import { positionOf } from "../../ring/ring.ts";
import type { NodeId } from "../../runtime.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import type { SimulatedCluster } from "../cluster/plan.ts";
import { type Quorum, quorumsOf } from "../cluster/quorums.ts";
import type { ManyPage, ManyRead, PageEntry, SessionAnswer } from "../cluster/session.ts";
import type { ScanPlan } from "../scenario.ts";

type Seen = Pick<ClusterRun, "answers" | "history" | "rings">;

/** A coordinator retries a write on a second replica only after this fraction of the timeout. */
const ONCE_SHARE = 0.25;

/** @param hasDuplicates whether the network duplicates datagrams */
export function judgeAnswers(run: Seen, shape: SimulatedCluster, areDoubled: boolean): Verdict {
  const places = run.rings.map((ring): Places => {
    const lists = new PreferenceLists(ring, shape.keyspace.replicas);
    return { lists, dcOf: new Map(ring.nodes.map(({ id, dc }) => [id, dc])) };
  });
  const violations: Violation[] = [];
  for (const answer of run.answers) {
    const { key, f } = answer.operation;
    const found = places.map((on) => wrongPlaces(answer, shape, on));
    const isRight = found.includes(undefined);
    const isJudged = !areDoubled && f !== "get";
    const wrong = isRight ? isJudged && wrongValues(run, answer, shape) : found[0];
    if (wrong === undefined || wrong === false) continue;
    const events = [answer.call + 1, answer.end + 1];
    violations.push({
      message: `the ${f} at history line ${answer.call + 1} ${wrong}`,
      key,
      events,
    });
  }
  const operations = run.answers.length;
  return { checker: "answers", operations, violations, undecided: [] };
}

/** The replicas of each key on one ring, and the data centre of each node. */
interface Places {
  readonly lists: PreferenceLists;
  readonly dcOf: ReadonlyMap<NodeId, string>;
}

/** Checks A1 and A2. Like the functions below, returns a description of the violation, if any. */
function wrongPlaces(
  answer: SessionAnswer,
  shape: SimulatedCluster,
  { lists, dcOf }: Places,
): string | undefined {
  const { key, alsoKeys } = answer.operation;
  const primaries = lists.of(positionOf(Buffer.from(key))).nodes;
  const isMany = alsoKeys !== undefined;
  return (
    wrongCentres(answer, dcOf) ??
    (isMany ? undefined : wrongPeople(answer, primaries, shape)) ??
    tooFew(isMany ? ofKey(answer, primaries, shape) : answer, shape, dcOf)
  );
}

/** Checks the data centres of A1. */
function wrongCentres(
  { answeredBy: { primaries, fallbacks, dcs } }: SessionAnswer,
  dcOf: ReadonlyMap<NodeId, string>,
): string | undefined {
  const theirs = new Set([...primaries, ...fallbacks].map((node) => dcOf.get(node)!));
  if (dcs.length === theirs.size && dcs.every((dc) => theirs.has(dc))) return undefined;
  return (
    `was served from ${[...theirs].join(", ")}, but lists the data centres ` +
    `${dcs.join(", ") || "(none)"}`
  );
}

/** Checks the nodes of A1. */
function wrongPeople(
  { answeredBy, operation, ask }: SessionAnswer,
  primaries: readonly NodeId[],
  { keyspace }: SimulatedCluster,
): string | undefined {
  const all = [...answeredBy.primaries, ...answeredBy.fallbacks];
  const twice = all.find((node, i) => all.indexOf(node) < i);
  if (twice !== undefined) return `lists ${twice} twice`;
  const strange = answeredBy.primaries.find((node) => !primaries.includes(node));
  if (strange !== undefined)
    return `lists ${strange} as a primary, but it is not a replica of the key`;
  const standIn = answeredBy.fallbacks.find((node) => primaries.includes(node));
  if (standIn !== undefined && keyspace.quorum === "sloppy") {
    return `lists the primary ${standIn} as a fallback`;
  }
  const isAny = operation.f !== "get" && ask.write.level === "ANY";
  if (keyspace.quorum === "sloppy" || isAny || answeredBy.fallbacks.length === 0) return undefined;
  return `lists the fallback ${answeredBy.fallbacks[0]}, although quorums are strict`;
}

/** Restricts a multi-key response to the nodes that may have responded for one key. */
function ofKey(
  answer: SessionAnswer,
  primaries: readonly NodeId[],
  { keyspace }: SimulatedCluster,
): SessionAnswer {
  const all = [...answer.answeredBy.primaries, ...answer.answeredBy.fallbacks];
  const others = all.filter((node) => !primaries.includes(node));
  const answeredBy = {
    ...answer.answeredBy,
    primaries: primaries.filter((node) => all.includes(node)),
    fallbacks: keyspace.quorum === "sloppy" ? [...new Set(others)] : [],
  };
  return { ...answer, answeredBy };
}

/** Checks A2. */
function tooFew(
  { answeredBy, operation, ask, coordinator, dc }: SessionAnswer,
  { keyspace }: SimulatedCluster,
  dcOf: ReadonlyMap<NodeId, string>,
): string | undefined {
  const isRead = operation.f === "get";
  const localDc = dc ?? dcOf.get(coordinator);
  const wanted = isRead ? ask.read : ask.write;
  const all = [...answeredBy.primaries, ...answeredBy.fallbacks];
  const isMet = ({ total, primaries, byDc }: Quorum): boolean => {
    if (all.length < Math.max(1, total) || answeredBy.primaries.length < primaries) return false;
    return Object.entries(byDc).every(([dc, count]) => {
      return all.filter((node) => dcOf.get(node) === dc).length >= count;
    });
  };
  if (quorumsOf(wanted, keyspace.replicas, localDc).some(isMet)) return undefined;
  return (
    `was served by ${all.join(", ") || "no node"}, which does not satisfy ` +
    `${JSON.stringify(wanted)}`
  );
}

/** Checks A3. */
function wrongValues(
  { history }: Seen,
  { attempts, call, end }: SessionAnswer,
  { keyspace, timeoutMs }: SimulatedCluster,
): string | undefined {
  const { siblings, value, time } = history[end]!;
  if (siblings === undefined || typeof value !== "string") return undefined;
  const tookMs = (time - history[call]!.time) / 1e6;
  if (attempts > 1 || tookMs > ONCE_SHARE * timeoutMs) return undefined;
  if (!siblings.includes(value))
    return `is missing from the values it returned: ${siblings.join(", ")}`;
  if (keyspace.conflicts !== "lww" || siblings.length === 1) return undefined;
  return `left more than one version under last-write-wins: ${siblings.join(", ")}`;
}

type Scanned = ManyRead["operation"] & { readonly scan: ScanPlan };

/**
 * Checks M1 to M4. The verdict's `operations` is the number of responses.
 * @param keys all keys in the plan
 */
export function judgeMany(reads: readonly ManyRead[], keys: readonly string[]): Verdict {
  const known = new Set(keys);
  const violations: Violation[] = [];
  let operations = 0;
  for (const { operation, call, pages } of reads) {
    operations += pages.length;
    const { scan } = operation;
    const wrong =
      scan === undefined
        ? wrongNames(operation, pages[0])
        : wrongScan({ ...operation, scan }, pages, known);
    if (wrong === undefined) continue;
    const what = scan === undefined ? "the multi-key get" : "the scan";
    const message = `the response to ${what} at history line ${call + 1} ${wrong}`;
    violations.push({ message, key: operation.key, events: [call + 1] });
  }
  return { checker: "many", operations, violations, undecided: [] };
}

/** Checks M1. */
function wrongNames(
  { key, alsoKeys = [] }: ManyRead["operation"],
  page: ManyPage | undefined,
): string | undefined {
  if (page === undefined) return undefined;
  const names = page.entries.map((entry) => entry.key).join(", ");
  const asked = [key, ...alsoKeys].join(", ");
  return names === asked ? undefined : `has the keys ${names}, expected ${asked}`;
}

function wrongScan(
  { key, scan }: Scanned,
  pages: readonly ManyPage[],
  known: ReadonlySet<string>,
): string | undefined {
  let from = key;
  for (const { entries, next } of pages) {
    if (entries.length > scan.pageKeys) {
      return `has ${entries.length} keys in a page, but the limit is ${scan.pageKeys}`;
    }
    const wrong = wrongKeys(entries, from, next ?? scan.to) ?? strangeKey(entries, known);
    if (wrong !== undefined) return wrong;
    if (next === undefined) return undefined;
    if (next <= from) return `does not advance: a page starts at ${from} and continues at ${next}`;
    from = next;
  }
  return undefined;
}

/** Checks M2 and M3 for the range from `from` (inclusive) to `to` (exclusive). */
function wrongKeys(
  entries: readonly PageEntry[],
  from: string,
  to: string | undefined,
): string | undefined {
  for (const [i, { key }] of entries.entries()) {
    const before = entries[i - 1]?.key;
    if (before !== undefined && key <= before) return `has the key ${key} after ${before}`;
    if (key < from) return `has the key ${key} in a page that starts at ${from}`;
    if (to !== undefined && key >= to) return `has the key ${key} in a page that ends before ${to}`;
  }
  return undefined;
}

/** Checks M4. */
function strangeKey(entries: readonly PageEntry[], known: ReadonlySet<string>): string | undefined {
  for (const { key, values, error } of entries) {
    if (!known.has(key)) return `has the key ${key}, which no client wrote`;
    if (values.length === 0 || error !== undefined) return `has the key ${key} without a value`;
  }
  return undefined;
}
