// Keeps the counts of a table's columns, in each row, close to given proportions.

import type { Random } from "../../../../workloads/random.ts";

/** A column that cannot be served must not take all draws, so its credit is capped at this. */
const CREDIT_ALLOWANCES_MAX = 3;
const DRAWS_PER_RENEWAL = 64;

/** Like `nextDouble`, with 30 bits and in half the time. */
export function drawFraction(random: Random): number {
  return (random.nextInt32() >>> 2) * 2 ** -30;
}

export class Quotas {
  readonly #columns: number;
  /** The share of each cell in its row. */
  readonly #shares: Float64Array;
  /** How far each cell may be ahead of its share. */
  readonly #allowances: Float64Array;
  readonly #counts: Float64Array;
  readonly #rowCounts: Float64Array;
  /** The number of columns of each row up to its last share above 0. */
  readonly #widths: Uint8Array;
  /** For each row, the running sum of its credits, and the number of draws until it is renewed. */
  readonly #sums: Float64Array;
  readonly #drawsLeft: Uint8Array;

  /** @param horizon a cell may be ahead by its share of this many counts of the whole table */
  constructor(
    table: readonly (readonly number[])[],
    rows: number,
    columns: number,
    horizon: number,
  ) {
    const add = (numbers: readonly number[]) => numbers.reduce((sum, each) => sum + each, 0);
    const total = add(table.flat());
    this.#columns = columns;
    this.#shares = new Float64Array(rows * columns);
    this.#allowances = new Float64Array(rows * columns);
    this.#counts = new Float64Array(rows * columns);
    this.#rowCounts = new Float64Array(rows);
    this.#widths = new Uint8Array(rows);
    this.#sums = new Float64Array(rows * columns);
    this.#drawsLeft = new Uint8Array(rows);
    for (const [row, counts] of table.entries()) {
      for (const [column, count] of counts.entries()) {
        if (count === 0) continue;
        this.#shares[row * columns + column] = count / add(counts);
        this.#allowances[row * columns + column] = (count / total) * horizon;
        this.#widths[row] = column + 1;
      }
    }
  }

  count(row: number, column: number): void {
    this.#counts[row * this.#columns + column]!++;
    this.#rowCounts[row]!++;
  }

  /** Returns 0 if the cell has credit, and otherwise a measure of how far it is overdrawn. */
  measureExcess(row: number, column: number): number {
    const cell = row * this.#columns + column;
    const credit = this.#findCredit(row, cell);
    return credit > 0 ? 0 : (1 - credit) / Math.sqrt(1 + this.#allowances[cell]!);
  }

  /** Draws a column in proportion to its credit; 0 if the row has none. */
  draw(row: number, random: Random): number {
    const sums = this.#sums;
    const first = row * this.#columns;
    const end = first + this.#widths[row]!;
    if (end === first) return 0;
    if (this.#drawsLeft[row]!-- === 0) {
      this.#drawsLeft[row] = DRAWS_PER_RENEWAL;
      for (let cell = first, sum = 0; cell < end; cell++) {
        const credit = this.#findCredit(row, cell);
        if (credit > 0) sum += Math.min(credit, CREDIT_ALLOWANCES_MAX * this.#allowances[cell]!);
        sums[cell] = sum;
      }
    }
    const draw = drawFraction(random) * sums[end - 1]!;
    for (let cell = first; cell < end; cell++) if (sums[cell]! > draw) return cell - first;
    return 0;
  }

  #findCredit(row: number, cell: number): number {
    const due = this.#shares[cell]! * this.#rowCounts[row]! + this.#allowances[cell]!;
    return due - this.#counts[cell]!;
  }
}
