// Snapshots of a measuring command's planned runs and result rows, one per line, without the fields
// that depend on timing or on the machine. A change to the command then shows up as a diff.

import fs from "node:fs";
import path from "node:path";
import { type InspectOptions, inspect } from "node:util";
import { writeEngineVariant } from "../support/changed-engine.ts";
import { expectRecorded } from "../support/recorded.ts";

/** Fields that depend on timing or on the machine. They are omitted at any depth. */
const OMITTED_FIELDS = new Set([
  // Fields of the result.
  ...["command", "startedAt", "finishedAt", "environment", "answer", "choices", "compression"],
  // The note on short runs has their duration.
  "typedNotes",
  ...["sessions", "stages"],
  // Fields of its rows.
  ...["measuredAt", "measuredOn"],
  ...["engineVersion", "elapsedNs", "opsPerSec", "settled", "compactionLeftBytes", "steady"],
  ...["unsteady", "latencyNs", "latencyHistogram", "ms", "intervals", "events", "eventsDropped"],
  ...["samples", "samplingMs", "costs", "stats", "availability", "staleness", "latencyBuckets"],
  ...["latenessNs", "invalid", "invalidReason", "busy", "isBottleneck", "logMapped", "reopenMs"],
  ...["generatorLatenessNs", "isHeldUp", "diskBytesBefore"],
  ...["service", "response", "serviceHistogram", "responseHistogram"],
  // The check of durability gives up on a slow machine.
  "checks",
  "engineCheck",
  // The source of the test engine contains a temp directory, so its hash varies.
  "sha256",
  // These follow from the timing, or from the measured values of a built-in cost profile.
  ...["rateNs", "slices", "timedWarmup", "backlog", "costProfile", "readRepairs"],
  // Fields of the rows of `quorum`.
  ...["readLatencyNs", "writeLatencyNs", "staleForMs", "staleReadFraction", "staleReadInterval"],
  "predictedStaleFraction",
]);

/**
 * Fields that are also omitted for runs with a time limit. `cutShortOf` is the requested number of
 * operations of a run that the limit ended early.
 */
const COUNT_FIELDS = new Set([
  ...["operations", "succeeded", "perOperation", "cutShortOf"],
  ...["liveBytes", "growthFactor"],
]);

interface Recorded {
  readonly exit: number;
  /** The command's JSON output. Each element of `rows` and `runs` gets its own line. */
  readonly document: Readonly<Record<string, unknown>>;
  /** Whether the runs have a time limit, in which case operation counts are omitted. */
  readonly isTimed?: boolean;
  /** How often stores were opened and loaded (`CountingEngine`). */
  readonly stores?: Readonly<Record<string, number>>;
}

/** Compares with plans/NAME.txt. */
export function expectRecordedPlan(name: string, recorded: Recorded): void {
  const { exit, isTimed = false, stores } = recorded;
  const text = JSON.stringify(recorded.document, (key, value) => {
    if (OMITTED_FIELDS.has(key) || (isTimed && COUNT_FIELDS.has(key))) return undefined;
    return key === "notes" ? value.filter((note: string) => !note.includes("ops/s")) : value;
  });
  const { rows = [], runs = [], ...rest } = JSON.parse(text);
  const lines = [{ exit, stores, ...rest }, ...runs, ...rows].map((line) =>
    inspect(line, ONE_LINE),
  );
  expectRecorded(`test/promises/plans/${name}.txt`, `${lines.join("\n")}\n`);
}

/** Prints an object on one line, with sorted keys because field order is irrelevant. */
const ONE_LINE: InspectOptions = {
  sorted: true,
  compact: true,
  breakLength: Number.POSITIVE_INFINITY,
  depth: null,
  maxArrayLength: null,
  maxStringLength: null,
};

/** This many consecutive writes without a read count as a load phase. */
const LOAD_WRITES = 30;

/** A wrapper of the `memory` engine that counts its opens and loads across all processes. */
export class CountingEngine {
  /** The path of its module, to pass as the engine name on the command line. */
  readonly file: string;
  readonly #log: string;

  constructor(dir: string) {
    this.#log = path.join(dir, "counted.txt");
    fs.writeFileSync(this.#log, "");
    this.file = writeEngineVariant(
      dir,
      "counting",
      `{ async open(options) {
        // The checks open stores of their own in other processes, and write them for a set time.
        if (process.pid !== ${process.pid}) return memoryModule.open(options);
        const log = (what) =>
          process.getBuiltinModule("fs").appendFileSync(${JSON.stringify(this.#log)}, what + "\\n");
        const engine = await memoryModule.open(options);
        log("opened");
        let writes = 0;
        const intercept = (name, count) => {
          const method = engine[name].bind(engine);
          engine[name] = (...given) => {
            count(...given);
            return method(...given);
          };
        };
        const wrote = (count) => {
          if (writes < ${LOAD_WRITES} && writes + count >= ${LOAD_WRITES}) log("loaded");
          writes += count;
        };
        intercept("put", () => {
          // Faster puts would let one time slice of readwhilewriting's writer look like a load.
          for (const endMs = performance.now() + 0.01; performance.now() < endMs; );
          wrote(1);
        });
        intercept("batch", ({ count }) => wrote(count));
        for (const name of ["get", "getMany", "scan"]) intercept(name, () => (writes = 0));
        return engine;
      } }`,
    );
  }

  /** Returns the counts since the last call, and resets them. */
  take(): { readonly opened: number; readonly loaded: number } {
    const lines = fs.readFileSync(this.#log, "utf8").split("\n");
    fs.writeFileSync(this.#log, "");
    const count = (event: string) => lines.filter((line) => line === event).length;
    return { opened: count("opened"), loaded: count("loaded") };
  }
}
