// Reads a trace from saved output of the MONITOR command of Redis or Valkey.

import { WorkloadError } from "../errors.ts";
import type { Line } from "../lines.ts";
import { OperationKind } from "../workload.ts";
import { KeyTable } from "./key-table.ts";
import { detectClock } from "./monitor-clock.ts";
import { type ApplyCommand, MonitorCommands } from "./monitor-commands.ts";
import { confirmMisses, FILL_SECONDS_MAX } from "./monitor-fills.ts";
import { MonitorKeyspace } from "./monitor-keyspace.ts";
import { MonitorLine } from "./monitor-line.ts";
import {
  createMalformedError,
  describeCutOff,
  type OperationTrace,
  sortCounts,
} from "./operation-trace.ts";
import { Timeline } from "./timeline.ts";

/**
 * The version of the translation of commands into operations. Raise it whenever a capture would be
 * replayed differently. Version 1, which results did not record, replayed only strings.
 *
 * The version counts as part of a trace's content. A result with another version can be repeated,
 * but the repeat is not compared with it, because it has replayed other operations.
 */
export const MONITOR_MAPPING = 2;

/**
 * The commands that touch no stored data: Redis's ACL categories connection, transaction, pubsub,
 * admin and scripting, and the queries about the server. MONITOR lists what a script calls.
 */
const CONTROL_COMMANDS: ReadonlySet<string> = new Set(
  `PING ECHO SELECT AUTH HELLO QUIT RESET CLIENT COMMAND ASKING READONLY READWRITE WAIT WAITAOF
  MULTI EXEC DISCARD WATCH UNWATCH EVAL EVALSHA EVAL_RO EVALSHA_RO FCALL FCALL_RO SCRIPT FUNCTION
  PUBLISH SPUBLISH SUBSCRIBE PSUBSCRIBE SSUBSCRIBE UNSUBSCRIBE PUNSUBSCRIBE SUNSUBSCRIBE PUBSUB
  INFO TIME DBSIZE CONFIG CLUSTER ACL LATENCY SLOWLOG MEMORY MODULE MONITOR ROLE REPLCONF LASTSAVE
  SAVE BGSAVE BGREWRITEAOF`.split(/\s+/),
);

const COMMAND_START = /^[^"\n]*?(?<!\d)\d+\.\d+ \[[^"\n]+\] "/m;
/** A capture that ended before the name of its first command. */
const EMPTY_CAPTURE = /^\+?OK\s*(\+?\d[^,;\t\r\n]*)?$/;
/** `redis-cli --csv monitor` and spreadsheets put quotes around each line. */
const QUOTED_START = /^"\d+\.\d+ \[\d+ .*\] [\\"]".*[\\"]""$/m;
export const SEARCHED_BYTES = 4096;
/** Replies of the server, and what redis-cli and the terminal print around a capture. */
const NOISE =
  /^([^"]*\bOK|\^C|Warning: Using a password .*|Error: Server closed the connection|\([\d.]+s\))?$/;
const EXAMPLE = '1700000000.000001 [0 127.0.0.1:50001] "GET" "key"';

/** Other names are not repeated in messages, because they may be data. */
const COMMAND_NAME = /^[A-Z_][\w.:|-]{0,39}$/;
/** Bounds the memory for names. Redis has a few hundred commands. */
const SPELLINGS_MAX = 10_000;

const KIND_COUNT = Object.keys(OperationKind).length;

interface Command {
  readonly name: string;
  readonly apply: ApplyCommand | undefined;
  leftOutCount: number;
}

/**
 * Returns whether the first lines of a file are MONITOR output. Throws WORKLOAD_VALUE if they are
 * such output in quotes, or a refusal.
 */
export function isMonitorOutput(head: Buffer): boolean {
  const text = head.toString("latin1", 0, SEARCHED_BYTES);
  if (COMMAND_START.test(text) || EMPTY_CAPTURE.test(text)) return true;
  if (/^(\(error\) |-)?(NOAUTH|WRONGPASS|NOPERM) /.test(text)) {
    const fix = "record it again with a password: redis-cli -a PASSWORD monitor > FILE";
    throw new WorkloadError("WORKLOAD_VALUE", `trace: Redis refused to start MONITOR; ${fix}`);
  }
  if (!QUOTED_START.test(text)) return false;
  const fix = "record it again without --csv: redis-cli monitor > FILE";
  throw new WorkloadError("WORKLOAD_VALUE", `trace: this MONITOR output is quoted as CSV; ${fix}`);
}

/** Adds the commands of a capture to a trace. Throws WORKLOAD_VALUE at the first invalid line. */
export class MonitorReader {
  readonly #trace: OperationTrace;
  readonly #line: MonitorLine;
  readonly #timeline: Timeline;
  readonly #keys: MonitorKeyspace;
  readonly #commands: MonitorCommands;
  /** The spellings of names seen so far, so that a line is read without making a string. */
  readonly #spellings = new KeyTable();
  readonly #spelledCommands: Command[] = [];
  readonly #otherCommand: Command = { name: "(other)", apply: undefined, leftOutCount: 0 };
  /** By kind, the replayed commands, and the keys that they have. */
  readonly #commandCounts = new Float64Array(KIND_COUNT);
  readonly #keyCounts = new Float64Array(KIND_COUNT);
  #lastPreambleLine = 0;

  /** @param head the first lines of the capture */
  constructor(trace: OperationTrace, head: Buffer) {
    trace.format = "Redis MONITOR";
    this.#trace = trace;
    this.#line = new MonitorLine(detectClock(head.toString("latin1")));
    this.#timeline = new Timeline(trace);
    this.#keys = new MonitorKeyspace(trace, this.#timeline, this.#line);
    this.#commands = new MonitorCommands(this.#line, this.#keys, this.#timeline);
  }

  addLine(line: Line): void {
    // Even a last line that looks complete may lack further keys or options.
    if (line.end === line.next || !this.#line.parse(line)) {
      this.#skipLine(line);
      return;
    }
    this.#trace.recordedCount++;
    this.#timeline.advance(this.#line.timeUs, line.number);
    const command = this.#findCommand();
    const first = this.#trace.length;
    if (command.apply?.()) {
      this.#countKeys(first);
      this.#timeline.stamp();
      return;
    }
    if (CONTROL_COMMANDS.has(command.name)) this.#trace.controlCount++;
    else command.leftOutCount++;
    if (command.name === "FLUSHALL" || command.name === "FLUSHDB") this.#keys.forgetWrites();
  }

  end(): void {
    const trace = this.#trace;
    const counts = new Map<string, number>();
    for (const { name, apply, leftOutCount } of [...this.#spelledCommands, this.#otherCommand]) {
      const label = apply === undefined ? name : `${name} (unusable arguments)`;
      counts.set(label, (counts.get(label) ?? 0) + leftOutCount);
    }
    trace.leftOut = sortCounts(counts);
    const { length: noteCount } = trace.readerNotes;
    this.#timeline.end(false);
    trace.readerNotes.splice(noteCount, 0, ...this.#listNotes(confirmMisses(trace)));
    this.#keys.end();
  }

  /** @param first the first operation of the latest command */
  #countKeys(first: number): void {
    const { kinds, keys, length } = this.#trace;
    if (first === length) return;
    this.#commandCounts[kinds[length - 1]!]!++;
    this.#keyCounts[kinds[length - 1]!]! += keys[first] === keys[length - 1] ? 1 : length - first;
  }

  #listNotes(missCount: number): string[] {
    const { length, recordedCount, kinds, largestValue } = this.#trace;
    if (recordedCount === 0)
      return ["MONITOR recorded no command; record while the server has traffic"];
    if (length === 0)
      return ["it has no command on data that can be replayed, such as GET or HSET"];
    const notes = [
      "MONITOR shows neither the sizes of reads nor whether they hit; a key that is read before " +
        "it is written is assumed to exist, with the size of its first write or else the default",
    ];
    const byCommand = toPercents(this.#commandCounts);
    const byKey = toPercents(this.#keyCounts);
    if (byCommand.some((percent, kind) => Math.abs(percent - byKey[kind]!) >= 1)) {
      notes.push(
        "the shares count keys, since a command such as MGET is replayed as one operation per " +
          `key; ${Math.round(byCommand[OperationKind.read]!)} % of the replayed commands are reads`,
      );
    }
    if (missCount > 0) {
      notes.push(
        `a GET of a key that is not known to exist is replayed as a miss if a SET of that key ` +
          `follows within ${FILL_SECONDS_MAX} s (${missCount} of them)`,
      );
    }
    if (kinds.subarray(0, length).includes(OperationKind.readModifyWrite)) {
      notes.push(
        "the replay assumes one record per Redis key, which each change of a counter, member or " +
          "TTL reads and rewrites in full; a collection has only the members that the capture " +
          `shows, and the largest record has ${largestValue.bytes} bytes`,
      );
    }
    const { failedConditionCount: failed, assumedConditionCount: assumed } = this.#commands;
    if (failed + assumed > 0) {
      notes.push(
        `writes with NX or XX are replayed as reads if earlier commands show that they failed ` +
          `(${failed} of them), and as writes if their outcome is unknown (${assumed} of them)`,
      );
    }
    if (["FLUSHALL", "FLUSHDB"].some((name) => this.#trace.leftOut.has(name)))
      notes.push("flushes are left out, so later reads find keys that the server had removed");
    if (this.#keys.hasOtherDatabases)
      notes.push('keys of databases other than 0 get a prefix, such as "db1:"');
    if (this.#lastPreambleLine > 0)
      notes.push(`the text up to line ${this.#lastPreambleLine} is not a command, and is skipped`);
    return notes;
  }

  #skipLine({ bytes, start, end, next, number }: Line): void {
    const text = bytes.toString("latin1", start, Math.min(end, start + SEARCHED_BYTES)).trim();
    if (NOISE.test(text)) return;
    if (end === next) {
      this.#trace.readerNotes.push(describeCutOff(number));
    } else if (this.#trace.recordedCount === 0 && !/^\+?\d+\.\d+ /.test(text)) {
      this.#lastPreambleLine = number;
    } else {
      const problem = `expected MONITOR output such as ${EXAMPLE}`;
      throw createMalformedError(number, `${problem}; repair or remove the line`);
    }
  }

  #findCommand(): Command {
    const { bytes, starts, ends } = this.#line;
    const spelling = this.#spellings.find(bytes, starts[0]!, ends[0]!);
    if (spelling >= 0) return this.#spelledCommands[spelling]!;
    const name = bytes.toString("latin1", starts[0], ends[0]).toUpperCase();
    const apply = this.#commands.byName.get(name);
    const isListed = COMMAND_NAME.test(name) && this.#spellings.count < SPELLINGS_MAX;
    if (apply === undefined && !isListed) return this.#otherCommand;
    const command = { name, apply, leftOutCount: 0 };
    this.#spelledCommands[this.#spellings.internBytes(bytes, starts[0]!, ends[0]!)] = command;
    return command;
  }
}

function toPercents(counts: Float64Array): Float64Array {
  const total = counts.reduce((sum, count) => sum + count, 0);
  return counts.map((count) => (100 * count) / total);
}
