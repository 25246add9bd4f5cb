// Checks the results of the runs on one store against a sample of its keys.
//
// A store that outlives its trial has the sample in a file next to its folder. That file exists
// only between runs, so a process that is killed leaves no outdated one.

import fs from "node:fs";
import type { Engine } from "../../../engines/engine.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import type { RowCheck } from "../../../reports/model/row/checks.ts";
import { findMix } from "../../../workloads/patterns/mix.ts";
import type { Workload } from "../../../workloads/workload.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { CheckedEngine, withSample } from "../../measure/checks/checked-engine.ts";
import { KeySample, type SavedSample } from "../../measure/checks/key-sample.ts";
import { readBack, readBackThrough } from "../../measure/checks/read-back.ts";
import { checkThreads, type TakeTurn, takeTurn } from "../../measure/checks/thread-turns.ts";
import { getReplaySpeed } from "../../measure/loops/load-model.ts";
import type { MeasuredStore } from "../../measure/store.ts";
import { getWorkloadRequirements } from "../../measure/workload-requirements.ts";
import type { KeptFolder, PlannedRun } from "../../plan/planned-run.ts";
import { CLOCK_ERROR_NS } from "../../staleness/oracle.ts";
import { hasWorkloadFile } from "../../system/input/workload-file.ts";
import type { RunTarget } from "../../targets/run-target.ts";
import { isAttached } from "../../targets.ts";

/** So many of YCSB's random records are never all equal. */
const EQUAL_RECORDS_MIN = 16;

export function getSamplePath({ dir }: KeptFolder): string {
  return `${dir}.sample`;
}

export class WorkCheck {
  /** Undefined for `null`, which stores nothing by design, and for unchecked targets. */
  readonly sample: KeySample | undefined;
  readonly #target: RunTarget;
  readonly #file: string | undefined;
  #readBack: (() => Promise<void>) | undefined;
  #otherThreads: readonly TakeTurn[] = [];
  readonly onThreads = (others: readonly TakeTurn[]): void => {
    this.#otherThreads = others;
  };

  constructor(target: RunTarget, run: PlannedRun, kept: KeptFolder | undefined) {
    this.#target = target;
    if (run.engine === "null" || target.beginsEmpty === undefined) return;
    const file = kept && getSamplePath(kept);
    const isSaved = target.isPreloaded && file !== undefined && fs.existsSync(file);
    const saved: SavedSample = isSaved
      ? JSON.parse(fs.readFileSync(file, "utf8"))
      : { salt: run.seed, mask: 0, beganEmpty: target.beginsEmpty, keys: [] };
    const reorderNs = target.module.promises?.isOrderedByClocks ? CLOCK_ERROR_NS : 0;
    this.sample = new KeySample(
      { ...saved, reorderNs },
      !requiresFreshReads(target, run, saved.beganEmpty),
    );
    this.#file = file;
  }

  /** Call before a load or a run, which must use the store that this returns. */
  begin(store: MeasuredStore): MeasuredStore {
    const { sample } = this;
    if (sample === undefined) return store;
    if (this.#file !== undefined) fs.rmSync(this.#file, { force: true });
    sample.beginRun();
    if ("newTarget" in store) {
      const client = sample.allowsStale ? undefined : store.getClient?.();
      this.#readBack = client && (() => readBackThrough(client, sample, this.#target.clock));
      return withSample(store, sample);
    }
    const checked = new CheckedEngine(store, sample);
    const startTime = sample.time;
    this.#otherThreads = [];
    this.#readBack = async () => {
      await readBack(store, sample, checked, this.#target.clock);
      await this.#checkThreads(store, sample, startTime);
    };
    return checked;
  }

  /** Uses only keys that the run wrote, so that a run which only reads changes nothing. */
  async #checkThreads(engine: Engine, sample: KeySample, startTime: number): Promise<void> {
    const keys = sample
      .listKeys()
      .flatMap(({ key, changedAt }) => (changedAt > startTime ? [key] : []));
    if (this.#otherThreads.length === 0 || keys.length === 0) return;
    try {
      sample.example ??= await checkThreads(
        [(turn) => takeTurn(engine, turn), ...this.#otherThreads],
        keys,
      );
      // A trial may end with a kill, which must not keep a changed value and lose the restored one.
      if (engine.durability === "memory") await engine.flush();
    } catch (error) {
      sample.forget();
      throw error;
    }
  }

  /** Call after a run, once its metrics are taken. Returns undefined if no check applies. */
  async end(workload: Workload, isPartial: boolean): Promise<RowCheck | undefined> {
    const { sample } = this;
    if (sample === undefined || isPartial) return undefined;
    if (areRecordsConstant(sample, workload)) sample.example ??= "all keys returned the same value";
    const check = await this.#evaluate(sample);
    this.save();
    return check;
  }

  /** Saves the sample of a store that outlives its trial. */
  save(): void {
    if (this.#file !== undefined) saveFile(this.#file, JSON.stringify(this.sample!.save()));
  }

  async #evaluate(sample: KeySample): Promise<RowCheck> {
    if (sample.example !== undefined) return { verdict: "failed", reason: sample.example };
    // The message of the error is left out, because it might quote a key.
    const error = await this.#readBack?.().catch(() => "a read after the run failed");
    if (sample.example) return { verdict: "failed", reason: `after the run, ${sample.example}` };
    if (!error && sample.checkedCount > 0) return { verdict: "passed" };
    return { verdict: "not checked", reason: error || "no record with known contents was read" };
  }
}

/**
 * Whether the sample must find the last write in every read. For a cluster or a database it does so
 * only in place of the staleness oracle, and only if nobody else writes or removes the records.
 */
function requiresFreshReads({ module, checked }: RunTarget, run: PlannedRun, isOwn: boolean) {
  if (module.cluster === undefined) return true;
  const { hasFreshReads = false, isOrderedByClocks = false } = module.promises ?? {};
  const { properties, core } = run.workload;
  const { expireSeconds } = getWorkloadRequirements({
    properties: core?.core.inForce ?? properties,
  });
  const mayExpire = expireSeconds > 0 || getReplaySpeed(run.offer) !== undefined;
  const hasOracle = checked !== undefined && !hasWorkloadFile(run);
  const hasUnknownClocks = isOrderedByClocks && isAttached(run);
  const isPromised = hasFreshReads && !hasUnknownClocks && run.faults.length === 0;
  return isPromised && isOwn && !mayExpire && !hasOracle;
}

/**
 * Repeated reads of records that `ycsb load` has written would agree even if the engine returned a
 * constant, such as an empty value. Records for `dataintegrity` are not random, and have a check.
 */
function areRecordsConstant({ firstDigests }: KeySample, workload: Workload): boolean {
  if (!(workload instanceof CoreWorkload) || workload.settings.dataIntegrity) return false;
  if (workload.settings.fieldLengthBytes === 0) return false;
  return firstDigests.length >= EQUAL_RECORDS_MIN && new Set(firstDigests).size === 1;
}

/**
 * Whether the workload reads only records that exist. The sample cannot require this of a cluster
 * or a database, nor of a store that another command has loaded.
 */
export function readsExistingRecords(workload: Workload, run: PlannedRun): boolean {
  if ((workload.access?.misses ?? 0) > 0) return false;
  if (!(workload instanceof CoreWorkload)) return findMix(run.workload.name) !== undefined;
  return getWorkloadRequirements(workload).expireSeconds === 0;
}
