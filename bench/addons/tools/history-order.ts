// Orders the outputs of other tools in a history. They print no date, and each kind of evidence can
// be wrong: a copy changes the times of files, and a shell lists `night-10` before `night-2`.
//
//  1. Times that are far enough apart decide.
//  2. Closer times may come from a copy or a download. They decide only if the numbers in the names
//     confirm them; otherwise the order of adding does.
//  3. Every kind of evidence that gives another order is returned too, so that the caller can check
//     whether its verdict depends on the choice.

import path from "node:path";
import { ELSEWHERE } from "../../../reports/redaction/paths.ts";
import type { StoredMetric } from "../../methods/gate/history/run-history.ts";
import { redactDocument } from "../../system/redaction.ts";

/** Files that are copied or downloaded in a row are usually closer than this. */
const COPY_GAP_MS = 1000;

/** The metrics of one result. */
type StoredResult = readonly StoredMetric[];

export interface HistoryOrder {
  readonly metrics: readonly StoredMetric[];
  /** `evidence` completes the words "in the order of". */
  readonly others: readonly { evidence: string; metrics: readonly StoredMetric[] }[];
  /** Whether the evidence for the chosen order outweighs that for the others. */
  readonly isSettled: boolean;
}

/** @param stored the metrics in the order of their times */
export function orderHistory(stored: readonly StoredMetric[]): HistoryOrder {
  const results = [...Map.groupBy(stored, (metric) => metric.output?.id ?? metric).values()];
  const byTime = results.filter(([first]) => first!.output !== undefined);
  const batches = splitIntoBatches(byTime);
  const chosen = batches.flatMap((batch) => {
    const named = sortByName(batch);
    const isConfirmed =
      named?.every((result, i) => i === 0 || getTimeMs(named[i - 1]!) <= getTimeMs(result)) &&
      getTimeMs(batch[0]!) < getTimeMs(batch.at(-1)!);
    return isConfirmed ? named! : sortByAdding(batch);
  });
  const byAdding = sortByAdding(byTime);
  const byName = sortByName(chosen);
  const orders = {
    "the numbers in the names": byName ?? chosen,
    // The stored order of equal times is that of a hash, which is no evidence.
    "the times of the files": chosen.toSorted((a, b) => getTimeMs(a) - getTimeMs(b)),
    adding: byAdding,
  };
  const listMetrics = (order: readonly StoredResult[]) => replaceInOrder(results, order).flat();
  return {
    metrics: listMetrics(chosen),
    others: Object.entries(orders)
      .filter(([, order]) => !isSameOrder(order, chosen))
      .map(([evidence, order]) => ({ evidence, metrics: listMetrics(order) })),
    isSettled:
      isSameOrder(chosen, byName) ||
      (batches.length === byTime.length && !isSameOrder(byAdding, byName)),
  };
}

function getTimeMs([first]: StoredResult): number {
  return Date.parse(first!.startedAt);
}

/** A batch is a sequence of outputs that may have been copied together. */
function splitIntoBatches(byTime: readonly StoredResult[]): StoredResult[][] {
  const batches: StoredResult[][] = [];
  for (const [i, result] of byTime.entries()) {
    if (i === 0 || getTimeMs(result) - getTimeMs(byTime[i - 1]!) >= COPY_GAP_MS) batches.push([]);
    batches.at(-1)!.push(result);
  }
  return batches;
}

function sortByAdding(outputs: readonly StoredResult[]): StoredResult[] {
  return outputs.toSorted(([a], [b]) => a!.output!.id - b!.output!.id);
}

/**
 * Sorts the outputs whose names differ only in their numbers. Returns undefined unless most outputs
 * have such names.
 */
function sortByName(outputs: readonly StoredResult[]): StoredResult[] | undefined {
  const { compare } = new Intl.Collator("en", { numeric: true });
  const families = [...Map.groupBy(outputs, (each) => getName(each).replace(/\d+/g, "0")).values()]
    .filter((family) => family.length > 1 && new Set(family.map(getName)).size === family.length)
    .map((family) => family.sort((a, b) => compare(getName(a), getName(b))));
  if (2 * families.flat().length <= outputs.length) return undefined;
  return families.reduce(replaceInOrder, [...outputs]);
}

/** Includes the folder if only that can have a number, as in `night-2/output.txt`. */
function getName([first]: StoredResult): string {
  const { dir, base } = path.parse(first!.output!.file);
  return /\d/.test(base) ? base : path.join(path.basename(dir), base);
}

/** Returns the path that a history stores. It keeps the numbers that `getName` needs. */
export function redactOutputPath(file: string): string {
  const shared = redactDocument(file);
  const { dir, base } = path.parse(file);
  const numbers = path.basename(dir).match(/\d+/g);
  if (!shared.startsWith(ELSEWHERE) || numbers === null || /\d/.test(base)) return shared;
  return `${ELSEWHERE}${numbers.join("-")}/${base}`;
}

/** Fills the places that the members of `order` have in `all` with them, in their order. */
function replaceInOrder(all: readonly StoredResult[], order: readonly StoredResult[]) {
  const members = new Set(order);
  let next = 0;
  return all.map((result) => (members.has(result) ? order[next++]! : result));
}

function isSameOrder(a: readonly StoredResult[], b: readonly StoredResult[] | undefined): boolean {
  return b !== undefined && a.every((result, i) => result === b[i]);
}
