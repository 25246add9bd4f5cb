// Splits one line of CSV into cells without decoding it, several times as fast as csv-parse. Lines
// with unusual quoting or whitespace are left to csv-parse, so that both give the same cells.

import { type Line, parseDecimal, parseDigits } from "./lines.ts";

const TAB = 9;
const SPACE = 32;
const QUOTE = 34;
const POINT = 46;
const ZERO = 48;

/** The cells of a row. A cell with an index outside of the row, such as -1, is empty. */
export class CsvRow {
  /** Cell i is in `bytes` from `getStart(i)` to `getEnd(i)`. */
  bytes: Buffer = Buffer.alloc(0);
  count = 0;
  /** The number of the row's last line. */
  line = 0;
  /** Whether the text ends in this row, without a line ending. */
  isUnterminated = false;
  readonly #starts: number[] = [];
  readonly #ends: number[] = [];

  getStart(cell: number): number {
    return cell >= 0 && cell < this.count ? this.#starts[cell]! : 0;
  }

  getEnd(cell: number): number {
    return cell >= 0 && cell < this.count ? this.#ends[cell]! : 0;
  }

  isEmpty(cell: number): boolean {
    return this.getStart(cell) === this.getEnd(cell);
  }

  getText(cell: number): string {
    return this.bytes.toString("utf8", this.getStart(cell), this.getEnd(cell));
  }

  /**
   * Returns NaN unless the cell is a non-negative integer. Many programs treat a column with gaps
   * as floating-point numbers and write 100.0, so that is accepted too.
   */
  getInteger(cell: number): number {
    const { bytes } = this;
    const start = this.getStart(cell);
    const end = this.getEnd(cell);
    const hasFraction = end - start > 2 && bytes[end - 2] === POINT && bytes[end - 1] === ZERO;
    return parseDigits(bytes, start, hasFraction ? end - 2 : end);
  }

  /** Returns NaN unless the cell is a non-negative number with an optional decimal point. */
  getDecimal(cell: number): number {
    return parseDecimal(this.bytes, this.getStart(cell), this.getEnd(cell));
  }

  setCells(cells: readonly string[]): void {
    this.bytes = Buffer.from(cells.join(""));
    this.count = cells.length;
    let end = 0;
    cells.forEach((cell, i) => {
      this.#starts[i] = end;
      end += Buffer.byteLength(cell);
      this.#ends[i] = end;
    });
  }

  /** Returns false if the line needs the full parser. */
  split({ bytes, start, end }: Line, delimiter: number): boolean {
    this.bytes = bytes;
    this.count = 0;
    let escaped: number[] | undefined;
    for (let at = start; at <= end; at++) {
      at = skipBlanks(bytes, at, end, delimiter);
      let from = at;
      let to: number;
      if (at < end && bytes[at] === QUOTE) {
        from++;
        for (at = from; at < end; at++) {
          if (bytes[at] !== QUOTE) continue;
          if (at + 1 === end || bytes[at + 1] !== QUOTE) break;
          at++;
          escaped ??= [];
          if (escaped.at(-1) !== this.count) escaped.push(this.count);
        }
        if (at === end) return false;
        to = at;
        at = skipBlanks(bytes, at + 1, end, delimiter);
        if (at < end && bytes[at] !== delimiter) return false;
      } else {
        while (at < end && bytes[at] !== delimiter) at++;
        to = at;
        while (to > from && (bytes[to - 1] === SPACE || bytes[to - 1] === TAB)) to--;
        if (to > from && hasOtherWhitespace(bytes, from, to)) return false;
      }
      this.#starts[this.count] = from;
      this.#ends[this.count++] = to;
    }
    if (escaped !== undefined) this.#unescape(escaped);
    return true;
  }

  #unescape(escaped: readonly number[]): void {
    const cells = Array.from({ length: this.count }, (_, i) => this.getText(i));
    this.setCells(
      cells.map((cell, i) => (escaped.includes(i) ? cell.replaceAll('""', '"') : cell)),
    );
  }
}

function skipBlanks(bytes: Buffer, start: number, end: number, delimiter: number): number {
  let at = start;
  while (at < end && bytes[at] !== delimiter && (bytes[at] === SPACE || bytes[at] === TAB)) at++;
  return at;
}

/** Returns whether a cell starts or ends with whitespace such as a no-break space. */
function hasOtherWhitespace(bytes: Buffer, start: number, end: number): boolean {
  const first = bytes[start]!;
  const last = bytes[end - 1]!;
  if (first > SPACE && first < 128 && last > SPACE && last < 128) return false;
  const text = bytes.toString("utf8", start, end);
  return text !== text.trim();
}
