// Starts engines side by side on stores that stay. Each start of an engine is one sample.
//
//  1. Each engine loads the records once, unless an earlier command has left them. Then it is used
//     as in a start, which does not count: a store that was only loaded has no free pages and no
//     dead records, and is faster or slower than it will ever be again.
//  2. In every start all engines are opened anew on their folders, each after `kill -9`, and run
//     the first workload in turn, in short slices, then the second.
//  3. What an engine left for later, it does on its own time at the end of a start. Each workload
//     has a part of it, by its writes: a sync takes some time however little was written, which
//     would be most of the time of a short one.
//  4. Two processes with the same engine and data differ for their whole life. So a start gives one
//     figure, however many slices it has.

import path from "node:path";
import type { Capabilities, Durability, EngineOptions } from "../../../engines/engine.ts";
import type { Row } from "../../../reports/model/result.ts";
import { Random } from "../../../workloads/random.ts";
import { scaleCosts } from "../../measure/costs.ts";
import type { RunProgress } from "../../measure/progress.ts";
import {
  countOf,
  InvalidRowError,
  type Settling,
  WRITES,
  withSettling,
} from "../../measure/result.ts";
import type {
  PlannedLoad,
  PlannedRun,
  PlannedStart,
  PlannedStore,
  RecordChanges,
  RunWorkload,
} from "../../plan/planned-run.ts";
import { sizeOf } from "../../run/data-files.ts";
import { type StoreAccount, withoutPlan } from "../../run/execute-run.ts";
import type { KeptStore } from "../../run/kept-stores.ts";
import { Turns } from "../../run/worker/time-slices.ts";
import { executeApart, groupFor } from "../../run/worker/trial-process.ts";
import { loadMeasured } from "../../stores/measured-engine.ts";
import type { MemoryGroup } from "../../system/memory-group.ts";
import { runTogether } from "../engines/compare-engines.ts";

export interface ComparedEngine {
  /** Unique among the engines, for people. */
  readonly name: string;
  readonly engine: string;
  readonly settings: EngineOptions["settings"];
  /** For another database, which runs already. */
  readonly server?: { readonly store: PlannedStore; readonly supports: Capabilities };
  /** Where its records are, or shall stay; the default is a folder that ends with the command. */
  readonly kept?: KeptStore | undefined;
}

/** Without an end of its own, since a start gives each workload some time. */
export interface ComparedWorkload
  extends Omit<RunWorkload, "operations" | "warmupOperations" | "seconds" | "warmupSeconds"> {
  /** Whether it reads records in their order, which some engines cannot. */
  readonly needsScan?: boolean;
}

/** The time that a start has for each workload. */
export interface StartShape {
  readonly warmupSeconds: number;
  readonly seconds: number;
}

export interface SideBySideOptions {
  readonly engines: readonly ComparedEngine[];
  /** All run on the same records; those that insert come last. */
  readonly workloads: readonly ComparedWorkload[];
  readonly shape: StartShape;
  readonly load: PlannedLoad;
  readonly durability: Durability;
  readonly cacheBytes: number;
  /** Whether each start begins with no page of the files in memory. Default: false. */
  readonly cold?: boolean;
  readonly seed: number;
  /** Folder for the data. */
  readonly dir: string;
  /** Limits the memory of each engine; the default is no limit. */
  readonly memoryBytes?: number | undefined;
  /** Ends all engines at once; a start that is under way has no figures. */
  readonly signal: AbortSignal;
  /** Called with what is under way, and the part of it that is done. */
  readonly onProgress: (what: string, part: number) => void;
  /** Called before each engine is loaded, with the number of those to load, and of those done. */
  readonly onLoading?: (done: number, all: number) => void;
}

/** The results of one start of one engine. */
export interface StartFigures {
  /** By the name of the workload; those that the engine cannot run are missing. */
  readonly rows: ReadonlyMap<string, Row>;
}

export interface EngineRecord {
  readonly engine: ComparedEngine;
  readonly starts: StartFigures[];
  /** Absent until it was loaded. */
  supports?: Capabilities;
  /** Why the engine takes no further part. */
  failure?: string;
  group?: MemoryGroup | undefined;
  /** Records that runs have added and removed; absent until the first are loaded. */
  changes?: RecordChanges | undefined;
}

export class SideBySide {
  readonly records: readonly EngineRecord[];
  readonly #options: SideBySideOptions;
  readonly #turns: Turns;
  #starts = 0;
  #memory: Pick<PlannedRun, "memoryBytes" | "cacheBytes">;

  constructor(options: SideBySideOptions) {
    this.#options = options;
    const { memoryBytes, cacheBytes } = options;
    this.#memory = { cacheBytes, ...(memoryBytes === undefined ? {} : { memoryBytes }) };
    this.#turns = new Turns(new Random(options.seed).split("turns"));
    this.records = options.engines.map((engine) => ({
      ...{ engine, starts: [] },
      group: engine.server ? undefined : groupFor(memoryBytes, engine.kept),
    }));
  }

  /** Engines that still take part. */
  get #left(): EngineRecord[] {
    return this.records.filter(({ failure }) => failure === undefined);
  }

  async load(): Promise<void> {
    const fresh = this.records.filter(({ engine }) => engine.kept?.isWorn !== true);
    for (const [i, record] of this.records.entries()) {
      const { name, kept } = record.engine;
      record.changes = kept?.changes;
      if (!fresh.includes(record)) continue;
      this.#options.onLoading?.(fresh.indexOf(record), fresh.length);
      const which = `${i + 1} of ${this.records.length}: ${name}`;
      const used = `starting ${which}`;
      await this.#run([record], kept?.changes === undefined ? `loading ${which}` : used, used);
    }
  }

  /** Starts all engines once more. They all have the figures of this start, or none has. */
  async start(): Promise<void> {
    const figures = await this.#startAll();
    for (const [record, each] of figures) record.starts.push(each);
  }

  /**
   * Starts all engines under another limit, which no server has. The figures are no samples of the
   * engines.
   */
  async startUnder(
    memoryBytes: number,
    cacheBytes: number,
  ): Promise<ReadonlyMap<string, StartFigures>> {
    for (const { group } of this.records) group?.limit(memoryBytes);
    this.#memory = { memoryBytes, cacheBytes };
    const limited = this.#left.filter(({ engine }) => engine.server === undefined);
    const figures = await this.#startAll(limited);
    return new Map([...figures].map(([{ engine }, each]) => [engine.name, each]));
  }

  close(): void {
    for (const { group } of this.records) group?.close();
  }

  #startAll(records = this.#left): Promise<ReadonlyMap<EngineRecord, StartFigures>> {
    this.#starts++;
    for (const record of this.records) record.changes ??= { inserted: 0, deleted: 0 };
    return this.#run(records, `start ${this.#starts} of each engine`);
  }

  /**
   * An error ends the part of its engine only. Empty after an interrupt.
   *
   * @param measured what it is once the records are loaded
   */
  async #run(
    records: readonly EngineRecord[],
    what: string,
    measured = what,
  ): Promise<ReadonlyMap<EngineRecord, StartFigures>> {
    const { signal, onProgress } = this.#options;
    const figures = new Map<EngineRecord, StartFigures>();
    if (signal.aborted) return figures;
    const parts = records.map(() => 0);
    onProgress(what, 0);
    const running = records.map((record, i) => {
      const progress = this.#progressOf([what, measured], (said, part) => {
        parts[i] = part;
        onProgress(said, parts.reduce((sum, each) => sum + each, 0) / parts.length);
      });
      return [record, this.#rowsOf(record, progress, (each) => figures.set(record, each))] as const;
    });
    await runTogether(new Map(running), {
      onEnded: () => {},
      onFailure: (record, { message }) => {
        if (!signal.aborted) record.failure = message;
      },
    });
    return signal.aborted ? new Map() : figures;
  }

  async *#rowsOf(
    record: EngineRecord,
    progress: RunProgress,
    onEnd: (figures: StartFigures) => void,
  ): AsyncGenerator<Row, void, undefined> {
    const { signal, dir } = this.#options;
    const start = await this.#plan(record);
    const rows: Row[] = [];
    let account: StoreAccount | undefined;
    const onKept = (told: StoreAccount) => {
      account = told;
    };
    const apart = { turns: this.#turns, dataParent: dir, group: record.group };
    for await (const row of executeApart(start, { signal, progress, onKept }, apart)) {
      if (row.invalid) throw new InvalidRowError(row);
      rows.push({ ...withoutPlan(row), engine: record.engine.name });
      yield row;
    }
    const { openMs, inserted, deleted } = account!;
    record.changes = { inserted, deleted };
    // The folder also has the files that an engine does not count in its own statistics.
    const diskBytes = record.engine.server ? undefined : sizeOf(start.kept!.dir);
    const whole = rows.map((row) => {
      const files = diskBytes !== undefined && {
        reopenMs: openMs,
        stats: { ...row.stats, diskBytes },
      };
      return [row.benchmark, { ...withPart(row, account!), ...files }] as const;
    });
    onEnd({ rows: new Map(whole) });
  }

  async #plan(record: EngineRecord): Promise<PlannedStart> {
    const { workloads, shape, dir, durability, load, seed } = this.#options;
    const { changes } = record;
    const { name, engine, settings: engineSettings, server } = record.engine;
    const { supports } = server ?? (await loadMeasured(engine));
    const target = server === undefined ? "engine" : "store";
    const memory = server === undefined ? this.#memory : { cacheBytes: this.#memory.cacheBytes };
    record.supports = supports;
    const isCold = this.#options.cold === true && supports.persistent;
    const possible = workloads.filter(({ needsScan }) => needsScan !== true || supports.scan);
    const runs = possible.map(({ needsScan: _, ...workload }, index) => {
      // The first of several would warm up the code for the others.
      const more = index === 0 && possible.length > 1 ? shape.seconds : 0;
      return {
        ...({ target, engine, engineSettings, durability, ...load } as const),
        ...(server && { store: server.store, isJudged: false }),
        ...{ index, repeat: this.#starts, seed: seed + this.#starts, ...memory },
        ...({ faults: [], finds: "as-left" } as const),
        isUnsettled: index > 0,
        ...(isCold && { cold: true }),
        workload: {
          ...{ ...workload, operations: 0, warmupOperations: 0, seconds: shape.seconds },
          warmupSeconds: isCold ? 0 : shape.warmupSeconds + more,
        },
      };
    });
    const plain = name.replaceAll(/[^\w.-]+/g, "_");
    // With its settings a name can be longer than that of a file.
    const folder = path.join(dir, plain.length > 200 ? `${this.records.indexOf(record)}` : plain);
    const { kept = { dir: folder } } = record.engine;
    return { runs, isSample: true, kept: { ...kept, ...(changes && { changes }) } };
  }

  /** Tells the part that is done of the records while they are loaded, and then of the time. */
  #progressOf(
    [loading, measured]: readonly [string, string],
    tell: (what: string, part: number) => void,
  ): RunProgress {
    const { shape, workloads } = this.#options;
    let [ended, part, what] = [0, 0, loading];
    return {
      begin(_label, isTimed) {
        part = ended / workloads.length;
        what = isTimed ? measured : loading;
        tell(what, part);
      },
      update({ finished, total, elapsedNs }) {
        const ofRun = Math.min(1, elapsedNs / 1e9 / shape.seconds);
        part = total > 0 ? finished / total : (ended + ofRun) / workloads.length;
        tell(what, part);
      },
      end(row) {
        if (row !== undefined) ended++;
      },
      leftOut: (line) => tell(line, part),
    };
  }
}

/** The rows of a result: those of each engine by workload, in this order, and start. */
export function resultRows(records: readonly EngineRecord[], workloads: readonly string[]): Row[] {
  return records.flatMap(({ starts }) =>
    workloads.flatMap((name) => starts.flatMap(({ rows }) => rows.get(name) ?? [])),
  );
}

/** Adds the part of a row in what the engine did after the last of them. */
function withPart(row: Row, { settling, writes, leftBytes }: StoreAccount): Row {
  const part = writes === 0 ? 0 : countOf(row, WRITES) / writes;
  return withSettling(row, settling && scaled(settling, part), leftBytes);
}

function scaled({ syncNs, compactionNs, costs, ...settling }: Settling, part: number): Settling {
  const times = { syncNs: syncNs * part, compactionNs: compactionNs * part };
  return { ...settling, ...times, costs: scaleCosts(costs, part) };
}
