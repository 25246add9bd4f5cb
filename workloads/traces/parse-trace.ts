// Recognises the format of a trace from its first lines, and passes all lines to its reader.

import { WorkloadError } from "../errors.ts";
import { type Line, LineSplitter } from "../lines.ts";
import { CsvTraceReader } from "./csv-reader.ts";
import { isMonitorOutput, MonitorReader } from "./monitor-reader.ts";
import { createMalformedError, describeCutOff, OperationTrace } from "./operation-trace.ts";
import { AnalyzerReader, isAnalyzerOutput } from "./rocksdb-reader.ts";

type Reader = CsvTraceReader | MonitorReader | AnalyzerReader;

/** The format is recognised from this many lines, or from fewer if they have this many bytes. */
const HEAD_LINES = 1000;
const HEAD_BYTES = 4 * 2 ** 20;
const LINE_MIB_MAX = 256;

/** Parses UTF-8 without a byte-order mark. Throws WORKLOAD_VALUE at the first invalid line. */
export class TraceParser {
  /** The operations read so far. */
  readonly trace = new OperationTrace();
  readonly #lines = new LineSplitter((line) => this.#addLine(line));
  #reader: Reader | undefined;
  /** Copies of the lines that wait for the format to be recognised. */
  #head: Line[] = [];
  #headBytes = 0;
  #isCutOff = false;

  get lineCount(): number {
    return this.#lines.lineCount;
  }

  /** A chunk may end anywhere, and the caller may reuse it afterwards. */
  push(chunk: Uint8Array): void {
    this.#lines.push(chunk);
    if (this.#lines.pendingBytes <= LINE_MIB_MAX * 2 ** 20) return;
    const problem = `the line is longer than ${LINE_MIB_MAX} MiB; remove it`;
    throw createMalformedError(this.lineCount + 1, problem);
  }

  /** @param isCutOff whether the text is known to be incomplete, however its last row looks */
  end(isCutOff = false): OperationTrace {
    this.#isCutOff = isCutOff;
    this.#lines.end();
    if (this.#reader === undefined) this.#startReader();
    if (this.#reader === undefined) {
      const notes = this.trace.readerNotes;
      const cause = notes.length > 0 ? notes.join("; ") : "it is empty";
      throw new WorkloadError("WORKLOAD_VALUE", `trace: the file contains no operations; ${cause}`);
    }
    this.#reader.end();
    return this.trace.finish();
  }

  get #isHeadFull(): boolean {
    return this.#head.length >= HEAD_LINES || this.#headBytes >= HEAD_BYTES;
  }

  #addLine(line: Line): void {
    if (this.#isCutOff && line.end === line.next) {
      this.trace.readerNotes.push(describeCutOff(line.number));
    } else if (this.#reader !== undefined) {
      this.#reader.addLine(line);
    } else {
      const bytes = Buffer.from(line.bytes.subarray(line.start, line.next));
      const { number } = line;
      this.#head.push({ bytes, start: 0, end: line.end - line.start, next: bytes.length, number });
      this.#headBytes += bytes.length;
      if (this.#isHeadFull) this.#startReader();
    }
  }

  #startReader(): void {
    const head = Buffer.concat(this.#head.map(({ bytes }) => bytes));
    const reader = createReader(this.trace, head);
    const isBlank = () => !this.#isHeadFull && !/[^\s,;]/.test(head.toString("latin1"));
    if (reader === undefined && !isBlank()) {
      const problem = "the file starts with nothing but comments and empty lines";
      throw createMalformedError(1, `${problem}; put the header or the first row at its top`);
    }
    this.#reader = reader;
    for (const line of this.#head) reader?.addLine(line);
    this.#head = [];
  }
}

function createReader(trace: OperationTrace, head: Buffer): Reader | undefined {
  if (isMonitorOutput(head)) return new MonitorReader(trace, head);
  return isAnalyzerOutput(head) ? new AnalyzerReader(trace) : CsvTraceReader.create(trace, head);
}

/** Parses a whole text; see TraceParser. */
export function parseTrace(text: Uint8Array): OperationTrace {
  const parser = new TraceParser();
  parser.push(text);
  return parser.end();
}
