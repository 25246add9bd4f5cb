// Splits text that arrives in chunks into lines, without decoding it.

const LINE_FEED = 10;
const CARRIAGE_RETURN = 13;

/** One line of text. The object and its bytes are reused for the next line. */
export interface Line {
  bytes: Buffer;
  /** The text is in `bytes` from `start` to `end`, and its line ending from `end` to `next`. */
  start: number;
  end: number;
  next: number;
  /** Starts at 1. */
  number: number;
}

/** Accepts LF, CRLF and CR. Only the last line can lack a line ending. */
export class LineSplitter {
  readonly #onLine: (line: Line) => void;
  readonly #line: Line = { bytes: Buffer.alloc(0), start: 0, end: 0, next: 0, number: 0 };
  /** Copies of the parts of the unfinished line. A final CR waits here for a possible LF. */
  #parts: Buffer[] = [];
  #pendingBytes = 0;

  constructor(onLine: (line: Line) => void) {
    this.#onLine = onLine;
  }

  /** The number of lines reported so far. */
  get lineCount(): number {
    return this.#line.number;
  }

  /** The length of the unfinished line. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** The caller may reuse `chunk` afterwards. */
  push(chunk: Uint8Array): void {
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    const { length } = bytes;
    if (length === 0) return;
    let start = 0;
    if (this.#parts.at(-1)?.at(-1) === CARRIAGE_RETURN) {
      start = bytes[0] === LINE_FEED ? 1 : 0;
      this.#reportParts(bytes.subarray(0, start), start + 1);
    }
    let feed = -1;
    let carriageReturn = -1;
    for (;;) {
      if (feed < start) feed = findByte(bytes, LINE_FEED, start);
      if (carriageReturn < start) carriageReturn = findByte(bytes, CARRIAGE_RETURN, start);
      const end = Math.min(feed, carriageReturn);
      if (end === length || (end === carriageReturn && end === length - 1)) break;
      const next = end === carriageReturn && feed === end + 1 ? end + 2 : end + 1;
      if (this.#pendingBytes > 0) this.#reportParts(bytes.subarray(0, next), next - end);
      else this.#report(bytes, start, end, next);
      start = next;
    }
    if (start === length) return;
    this.#parts.push(Buffer.from(bytes.subarray(start)));
    this.#pendingBytes += length - start;
  }

  /** Reports the last line, if it is unfinished. */
  end(): void {
    if (this.#pendingBytes === 0) return;
    this.#reportParts(Buffer.alloc(0), this.#parts.at(-1)!.at(-1) === CARRIAGE_RETURN ? 1 : 0);
  }

  #reportParts(lastPart: Buffer, endingBytes: number): void {
    const bytes = Buffer.concat([...this.#parts, lastPart]);
    this.#parts = [];
    this.#pendingBytes = 0;
    this.#report(bytes, 0, bytes.length - endingBytes, bytes.length);
  }

  #report(bytes: Buffer, start: number, end: number, next: number): void {
    const line = this.#line;
    line.bytes = bytes;
    line.start = start;
    line.end = end;
    line.next = next;
    line.number++;
    this.#onLine(line);
  }
}

/** Returns the length of `bytes` if the byte does not occur. */
function findByte(bytes: Buffer, byte: number, start: number): number {
  const found = bytes.indexOf(byte, start);
  return found < 0 ? bytes.length : found;
}

/** Returns the value of an ASCII digit, or -1 for any other byte. */
function toDigit(byte: number): number {
  return byte >= 48 && byte <= 57 ? byte - 48 : -1;
}

/** Parses one or more ASCII digits. Returns NaN for anything else. */
export function parseDigits(bytes: Uint8Array, start: number, end: number): number {
  let value = start < end ? 0 : Number.NaN;
  for (let i = start; i < end; i++) {
    const digit = toDigit(bytes[i]!);
    if (digit < 0) return Number.NaN;
    value = 10 * value + digit;
  }
  return value;
}

const POINT = 46;

/** Parses digits with an optional fraction, such as `12` or `12.5`. Returns NaN otherwise. */
export function parseDecimal(bytes: Uint8Array, start: number, end: number): number {
  let point = start;
  while (point < end && bytes[point] !== POINT) point++;
  const whole = parseDigits(bytes, start, point);
  if (point === end) return whole;
  let scale = 1;
  for (let i = point + 1; i < end; i++) scale *= 10;
  return whole + parseDigits(bytes, point + 1, end) / scale;
}
