// What `choose` and `start` tell the user while engines are measured side by side.

import { engineNames, loadEngine } from "../../../../engines/registry.ts";
import { formatDuration } from "../../../../reports/text/format.ts";
import { cannotShare, canShare } from "../../../agents/generators.ts";
import { openOnce } from "../../../measure/store.ts";
import { STARTS_MIN } from "../../../methods/choose/measure.ts";
import type {
  ComparedEngine,
  ComparedWorkload,
  SideBySideOptions,
} from "../../../methods/choose/trials.ts";
import { onlyLoad, onlyRun } from "../../../plan/combinations.ts";
import { tellingNews } from "../../../plan/forecast.ts";
import { checkCores } from "../../../spec/engine-list.ts";
import type { PartSettings } from "../../../spec/table.ts";
import { type CliContext, terminalLine } from "../../context.ts";
import type { TakenSettings } from "../../flags/setting-flags.ts";
import { PLAIN_EVERY_NS, remaining } from "../../terminal/progress.ts";

/** The settings of both: all of a workload and its load, but for what the command decides. */
export const SIDE_BY_SIDE: TakenSettings = {
  ...{ workload: {}, "workload.records": false, "workload.value": false, "workload.trace": false },
  ...{ "workload.operations": false, "workload.warmup": false, "workload.time": false },
  "workload.properties": false,
  ...{ load: {}, "load.rate": false, "load.arrivals": false },
};

interface AskedOfStarts extends Pick<SideBySideOptions, "load" | "cold"> {
  /** To be completed by the command. */
  readonly workload: ComparedWorkload;
}

/** What a part with these settings asks of each start. */
export function askedOfStarts(part: PartSettings): AskedOfStarts {
  const { workload, cold } = onlyRun(part);
  const { operations: _, warmupOperations: __, ...own } = workload;
  const load = onlyLoad(part);
  checkCores([load.cores ?? 1], load.clients, "--clients");
  return { load, workload: own, ...(cold && { cold }) };
}

export interface Installed {
  readonly found: readonly ComparedEngine[];
  readonly skipped: readonly { readonly engine: string; readonly reason: string }[];
}

/** Engines that are installed and can open a folder with these settings. */
export async function installed(
  context: CliContext,
  engines: readonly ComparedEngine[],
  {
    run,
    dataParent,
  }: {
    readonly run: Pick<SideBySideOptions, "durability" | "cacheBytes" | "load">;
    readonly dataParent: string;
  },
): Promise<Installed> {
  const found: ComparedEngine[] = [];
  const skipped: { engine: string; reason: string }[] = [];
  const { durability, cacheBytes, load } = run;
  for (const each of engines) {
    try {
      if (load.cores !== undefined && !canShare(await loadEngine(each.engine))) {
        throw cannotShare(each.engine);
      }
      await openOnce(each.engine, dataParent, { durability, cacheBytes, settings: each.settings });
      found.push(each);
    } catch (error) {
      const { code, message } = error as Error & { readonly code?: string };
      const isKnown = engineNames().includes(each.engine);
      const isLeftOut = code === "ENGINE_UNAVAILABLE" || code === "ENGINE_UNSUPPORTED";
      if (!isKnown || !isLeftOut) throw error;
      context.warn(`engine ${each.name} is left out: ${message}`);
      skipped.push({ engine: each.name, reason: message });
    }
  }
  return { found, skipped };
}

/** One line that is drawn over on a terminal, else a line now and then. */
export function progressOn({
  stderr,
  clock,
}: Pick<CliContext, "stderr" | "clock">): SideBySideOptions["onProgress"] {
  let latest = "";
  let [beganNs, printedNs] = [0, 0];
  return (what, part) => {
    const nowNs = clock.now();
    const isNew = what !== latest;
    if (isNew) [latest, beganNs] = [what, nowNs];
    const left = remaining(part, nowNs - beganNs).replaceAll("\u202f", " ");
    const line = `${terminalLine(what)} ${Math.floor(100 * part)} %${left}`;
    if (stderr.isTTY === true) {
      stderr.write(`${CLEAR_LINE}${line}`);
      return;
    }
    if (!isNew && nowNs - printedNs < PLAIN_EVERY_NS) return;
    stderr.write(isNew ? `${terminalLine(what)} ...\n` : `${line}\n`);
    printedNs = nowNs;
  };
}

const CLEAR_LINE = "\r\x1b[K";

export function endProgress({ stderr }: CliContext): void {
  if (stderr.isTTY === true) stderr.write(CLEAR_LINE);
}

interface RoughPlan {
  /** The time that the user gave. */
  readonly seconds: number;
  /** Estimate for the fewest starts of one engine. */
  readonly startsMs: number;
  readonly engines: number;
  /** Number of answers, each of which takes as long. Default: 1. */
  readonly answers?: number;
  /** Whether earlier commands have left the records of all engines. Default: false. */
  readonly isLoaded?: boolean;
  /** Estimate for the loads of all answers, if there is one. */
  readonly loadingMs?: number;
}

/** How long it takes about, and why that is more than the user gave. */
export function roughPlanText(plan: RoughPlan): string {
  const { startsMs, engines, answers = 1, isLoaded } = plan;
  const seconds = plan.seconds * answers;
  const neededMs = startsMs * engines * answers;
  const load = plan.loadingMs === undefined ? "the time" : `about ${durationText(plan.loadingMs)}`;
  const loading = isLoaded ? "" : `, and ${load} to load`;
  if (neededMs <= 1000 * seconds) return `about ${durationText(1000 * seconds)}${loading}`;
  const each = answers === 1 ? "" : `${answers} answers x `;
  const all = `${each}${engines === 1 ? "1 engine" : `${engines} engines`}`;
  const cure = engines === 1 ? "" : "; fewer --engines are quicker";
  const least = `${all} x ${STARTS_MIN} starts need about ${durationText(neededMs)}`;
  return `${least}${loading}${cure}`;
}

export function durationText(ms: number): string {
  return formatDuration(ms).replaceAll("\u202f", " ");
}

/** The usual pace of a load, with its compactions, on two slow cores. */
const LOADED_PER_SEC = { records: 150_000, bytes: 60 * 2 ** 20 };

/** Estimates the load of one engine. */
export function loadingMs(size: {
  readonly workload: Pick<ComparedWorkload, "records">;
  readonly dataBytes: number;
}): number {
  const { records, bytes } = LOADED_PER_SEC;
  return 1000 * Math.max(size.workload.records / records, size.dataBytes / bytes);
}

/** A shorter wait needs no notice. */
const TOLD_FROM_MS = 10_000;

/** Says by the pace of the engines that are loaded how long the others take. */
export function loadingOn(context: CliContext): (done: number, all: number) => void {
  let beganNs = 0;
  let hear = (_leftMs: number): void => {};
  let left = 0;
  return (done, all) => {
    left = all - done;
    if (done > 0) return hear(((context.clock.now() - beganNs) / 1e6 / done) * left);
    beganNs = context.clock.now();
    hear = tellingNews(context.clock, (leftMs) => {
      if (leftMs < TOLD_FROM_MS) return;
      endProgress(context);
      context.warn(`${left} more to load, about ${durationText(leftMs)}`);
    });
  };
}

/** Says after the first start how long it will take, and again if that turns out to be wrong. */
export function planOn(context: CliContext): (startsLeft: number, leftMs: number) => void {
  let starts = "";
  const hear = tellingNews(context.clock, (leftMs) => {
    endProgress(context);
    context.warn(`${starts} of each engine, about ${durationText(leftMs)}`);
  });
  return (startsLeft, leftMs) => {
    starts = startsLeft === 1 ? "one more start" : `${startsLeft} more starts`;
    hear(leftMs);
  };
}
