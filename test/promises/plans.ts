// What a measuring command plans and which rows it gives, as text with a line for each of them,
// without what depends on time or the machine. So whoever rebuilds it sees what changed.

import fs from "node:fs";
import path from "node:path";
import { type InspectOptions, inspect } from "node:util";
import { expect } from "vitest";
import { changedEngine } from "../support/changed-engine.ts";

/** Fields of all documents that depend on time or the machine, at any depth. */
const LEFT_OUT = new Set([
  // Of the result.
  ...["command", "startedAt", "finishedAt", "environment", "answer", "choices", "compression"],
  "sessions",
  // Of its rows.
  ...["measuredAt", "measuredOn"],
  ...["engineVersion", "elapsedNs", "opsPerSec", "settled", "compactionLeftBytes", "steady"],
  ...["unsteady", "latencyNs", "latencyHistogram", "ms", "intervals", "events", "eventsDropped"],
  ...["samples", "samplingMs", "costs", "stats", "availability", "staleness", "latencyBuckets"],
  ...["latenessNs", "invalid", "invalidReason", "busy", "isBottleneck", "logMapped", "reopenMs"],
  ...["service", "response", "serviceHistogram", "responseHistogram"],
  // The engine of these tests has the name of a temporary folder in it.
  "sha256",
  // Of the rows of `quorum`.
  ...["readLatencyNs", "writeLatencyNs", "staleForMs", "staleReadFraction", "staleReadInterval"],
  "predictedStaleFraction",
]);

/** Of runs that end by the clock. */
const COUNTS = new Set(["operations", "succeeded", "perOperation", "cutShortOf"]);

interface Recorded {
  readonly exit: number;
  /** The document: its lists `rows` and `runs` have a line for each member. */
  readonly document: Readonly<Record<string, unknown>>;
  /** Whether runs end by the clock, so that the number of their operations is left out. */
  readonly isTimed?: boolean;
  /** How often stores were opened and loaded (`CountingEngine`). */
  readonly stores?: Readonly<Record<string, number>>;
}

/** Compares with plans/NAME.txt, which `npm run -s plans:record` writes. */
export async function expectAsRecorded(name: string, recorded: Recorded): Promise<void> {
  const { exit, isTimed = false, stores } = recorded;
  const text = JSON.stringify(recorded.document, (key, value) => {
    if (LEFT_OUT.has(key) || (isTimed && COUNTS.has(key))) return undefined;
    return key === "notes" ? value.filter((note: string) => !note.includes("ops/s")) : value;
  });
  const { rows = [], runs = [], ...rest } = JSON.parse(text);
  const lines = [{ exit, stores, ...rest }, ...runs, ...rows].map((line) =>
    inspect(line, ON_A_LINE),
  );
  const file = path.resolve("test/promises/plans", `${name}.txt`);
  await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot(file);
}

/** The order of fields means nothing. */
const ON_A_LINE: InspectOptions = {
  sorted: true,
  compact: true,
  breakLength: Number.POSITIVE_INFINITY,
  depth: null,
  maxArrayLength: null,
  maxStringLength: null,
};

/** So many writes with no read in between are a load. */
const LOAD_WRITES = 30;

/** An engine like `memory` that counts, over all processes, how often it is opened and loaded. */
export class CountingEngine {
  /** Its name for the command line. */
  readonly file: string;
  readonly #log: string;

  constructor(dir: string) {
    this.#log = path.join(dir, "counted.txt");
    fs.writeFileSync(this.#log, "");
    this.file = changedEngine(
      dir,
      "counting",
      `{ async open(options) {
        const log = (what) =>
          process.getBuiltinModule("fs").appendFileSync(${JSON.stringify(this.#log)}, what + "\\n");
        const engine = await memoryModule.open(options);
        log("opened");
        let writes = 0;
        const instead = (name, count) => {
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
        instead("put", () => wrote(1));
        instead("batch", ({ count }) => wrote(count));
        for (const name of ["get", "getMany", "scan"]) instead(name, () => (writes = 0));
        return engine;
      } }`,
    );
  }

  /** What was counted since the last call. */
  take(): { readonly opened: number; readonly loaded: number } {
    const lines = fs.readFileSync(this.#log, "utf8").split("\n");
    fs.writeFileSync(this.#log, "");
    const count = (what: string) => lines.filter((line) => line === what).length;
    return { opened: count("opened"), loaded: count("loaded") };
  }
}
