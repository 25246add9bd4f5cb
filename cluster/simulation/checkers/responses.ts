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
import { positionOf } from "../../ring/position.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import type { NodeId } from "../../runtime.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";
import type { SimulatedCluster } from "../cluster/plan.ts";
import { listExpectedQuorums, type Quorum } from "../cluster/quorums.ts";
import type { MultiKeyPage, MultiKeyRead, PageEntry, SessionResponse } from "../cluster/session.ts";
import type { ScanPlan } from "../scenario.ts";

type RunRecord = Pick<ClusterRun, "answers" | "history" | "rings">;

/** A coordinator retries a write on a second replica only after this fraction of the timeout. */
const RETRY_AFTER_FRACTION = 0.25;

/** @param hasDuplicates whether the network duplicates datagrams */
export function checkResponseMetadata(
  run: RunRecord,
  shape: SimulatedCluster,
  hasDuplicates: boolean,
): Verdict {
  const placements = run.rings.map((ring): Placement => {
    const lists = new PreferenceLists(ring, shape.keyspace.replicas);
    return { lists, dcByNode: new Map(ring.nodes.map(({ id, dc }) => [id, dc])) };
  });
  const violations: Violation[] = [];
  for (const response of run.answers) {
    const { key, f } = response.operation;
    const problems = placements.map((placement) => checkPlacement(response, shape, placement));
    const isValid = problems.includes(undefined);
    const checksValues = !hasDuplicates && f !== "get";
    const problem = isValid
      ? checksValues && checkReturnedValues(run, response, shape)
      : problems[0];
    if (problem === undefined || problem === false) continue;
    const events = [response.call + 1, response.completion + 1];
    violations.push({
      message: `the ${f} at history line ${response.call + 1} ${problem}`,
      key,
      events,
    });
  }
  const operations = run.answers.length;
  return { checker: "answers", operations, violations, undecided: [] };
}

/** The replicas of each key on one ring, and the data centre of each node. */
interface Placement {
  readonly lists: PreferenceLists;
  readonly dcByNode: ReadonlyMap<NodeId, string>;
}

/** Checks A1 and A2. Like the functions below, returns a description of the violation, if any. */
function checkPlacement(
  response: SessionResponse,
  shape: SimulatedCluster,
  { lists, dcByNode }: Placement,
): string | undefined {
  const { key, alsoKeys } = response.operation;
  const primaries = lists.of(positionOf(Buffer.from(key))).nodes;
  const isMultiKey = alsoKeys !== undefined;
  return (
    checkDataCentres(response, dcByNode) ??
    (isMultiKey ? undefined : checkNodeRoles(response, primaries, shape)) ??
    checkQuorumSize(
      isMultiKey ? restrictToKey(response, primaries, shape) : response,
      shape,
      dcByNode,
    )
  );
}

/** Checks the data centres of A1. */
function checkDataCentres(
  { answeredBy: { primaries, fallbacks, dcs } }: SessionResponse,
  dcByNode: ReadonlyMap<NodeId, string>,
): string | undefined {
  const actualDcs = new Set([...primaries, ...fallbacks].map((node) => dcByNode.get(node)!));
  if (dcs.length === actualDcs.size && dcs.every((dc) => actualDcs.has(dc))) return undefined;
  return (
    `was served from ${[...actualDcs].join(", ")}, but lists the data centres ` +
    `${dcs.join(", ") || "(none)"}`
  );
}

/** Checks the nodes of A1. */
function checkNodeRoles(
  { answeredBy, operation, requestSettings }: SessionResponse,
  primaries: readonly NodeId[],
  { keyspace }: SimulatedCluster,
): string | undefined {
  const all = [...answeredBy.primaries, ...answeredBy.fallbacks];
  const duplicate = all.find((node, i) => all.indexOf(node) < i);
  if (duplicate !== undefined) return `lists ${duplicate} twice`;
  const nonReplica = answeredBy.primaries.find((node) => !primaries.includes(node));
  if (nonReplica !== undefined)
    return `lists ${nonReplica} as a primary, but it is not a replica of the key`;
  const misplacedPrimary = answeredBy.fallbacks.find((node) => primaries.includes(node));
  if (misplacedPrimary !== undefined && keyspace.quorum === "sloppy") {
    return `lists the primary ${misplacedPrimary} as a fallback`;
  }
  const isAny = operation.f !== "get" && requestSettings.write.level === "ANY";
  if (keyspace.quorum === "sloppy" || isAny || answeredBy.fallbacks.length === 0) return undefined;
  return `lists the fallback ${answeredBy.fallbacks[0]}, although quorums are strict`;
}

/** Restricts a multi-key response to the nodes that may have responded for one key. */
function restrictToKey(
  response: SessionResponse,
  primaries: readonly NodeId[],
  { keyspace }: SimulatedCluster,
): SessionResponse {
  const all = [...response.answeredBy.primaries, ...response.answeredBy.fallbacks];
  const others = all.filter((node) => !primaries.includes(node));
  const answeredBy = {
    ...response.answeredBy,
    primaries: primaries.filter((node) => all.includes(node)),
    fallbacks: keyspace.quorum === "sloppy" ? [...new Set(others)] : [],
  };
  return { ...response, answeredBy };
}

/** Checks A2. */
function checkQuorumSize(
  { answeredBy, operation, requestSettings, coordinator, dc }: SessionResponse,
  { keyspace }: SimulatedCluster,
  dcByNode: ReadonlyMap<NodeId, string>,
): string | undefined {
  const isRead = operation.f === "get";
  const localDc = dc ?? dcByNode.get(coordinator);
  const required = isRead ? requestSettings.read : requestSettings.write;
  const all = [...answeredBy.primaries, ...answeredBy.fallbacks];
  const isMet = ({ total, primaries, byDc }: Quorum): boolean => {
    if (all.length < Math.max(1, total) || answeredBy.primaries.length < primaries) return false;
    return Object.entries(byDc).every(([dc, count]) => {
      return all.filter((node) => dcByNode.get(node) === dc).length >= count;
    });
  };
  if (listExpectedQuorums(required, keyspace.replicas, localDc).some(isMet)) return undefined;
  return (
    `was served by ${all.join(", ") || "no node"}, which does not satisfy ` +
    `${JSON.stringify(required)}`
  );
}

/** Checks A3. */
function checkReturnedValues(
  { history }: RunRecord,
  { attempts, call, completion }: SessionResponse,
  { keyspace, timeoutMs }: SimulatedCluster,
): string | undefined {
  const { siblings, value, time } = history[completion]!;
  if (siblings === undefined || typeof value !== "string") return undefined;
  const tookMs = (time - history[call]!.time) / 1e6;
  if (attempts > 1 || tookMs > RETRY_AFTER_FRACTION * timeoutMs) return undefined;
  if (!siblings.includes(value))
    return `is missing from the values it returned: ${siblings.join(", ")}`;
  if (keyspace.conflicts !== "lww" || siblings.length === 1) return undefined;
  return `left more than one version under last-write-wins: ${siblings.join(", ")}`;
}

type ScanOperation = MultiKeyRead["operation"] & { readonly scan: ScanPlan };

/**
 * Checks M1 to M4. The verdict's `operations` is the number of responses.
 * @param keys all keys in the plan
 */
export function checkMultiKeyReads(
  reads: readonly MultiKeyRead[],
  keys: readonly string[],
): Verdict {
  const known = new Set(keys);
  const violations: Violation[] = [];
  let operations = 0;
  for (const { operation, call, pages } of reads) {
    operations += pages.length;
    const { scan } = operation;
    const problem =
      scan === undefined
        ? checkRequestedKeys(operation, pages[0])
        : checkScan({ ...operation, scan }, pages, known);
    if (problem === undefined) continue;
    const operationName = scan === undefined ? "the multi-key get" : "the scan";
    const message = `the response to ${operationName} at history line ${call + 1} ${problem}`;
    violations.push({ message, key: operation.key, events: [call + 1] });
  }
  // "many" is the name of the checker for multi-key reads.
  return { checker: "many", operations, violations, undecided: [] };
}

/** Checks M1. */
function checkRequestedKeys(
  { key, alsoKeys = [] }: MultiKeyRead["operation"],
  page: MultiKeyPage | undefined,
): string | undefined {
  if (page === undefined) return undefined;
  const names = page.entries.map((entry) => entry.key).join(", ");
  const requested = [key, ...alsoKeys].join(", ");
  return names === requested ? undefined : `has the keys ${names}, expected ${requested}`;
}

function checkScan(
  { key, scan }: ScanOperation,
  pages: readonly MultiKeyPage[],
  known: ReadonlySet<string>,
): string | undefined {
  let from = key;
  for (const { entries, next } of pages) {
    if (entries.length > scan.pageKeys) {
      return `has ${entries.length} keys in a page, but the limit is ${scan.pageKeys}`;
    }
    const problem =
      checkKeyOrder(entries, from, next ?? scan.to) ?? checkScannedEntries(entries, known);
    if (problem !== undefined) return problem;
    if (next === undefined) return undefined;
    if (next <= from) return `does not advance: a page starts at ${from} and continues at ${next}`;
    from = next;
  }
  return undefined;
}

/** Checks M2 and M3 for the range from `from` (inclusive) to `to` (exclusive). */
function checkKeyOrder(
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
function checkScannedEntries(
  entries: readonly PageEntry[],
  known: ReadonlySet<string>,
): string | undefined {
  for (const { key, values, error } of entries) {
    if (!known.has(key)) return `has the key ${key}, which no client wrote`;
    if (values.length === 0 || error !== undefined) return `has the key ${key} without a value`;
  }
  return undefined;
}
