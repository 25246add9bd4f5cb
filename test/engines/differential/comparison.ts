// Runs one operation list on the reference model and the engines in lockstep. A subject is a
// wrapper that applies operations to the model or to one engine.
//
// Each operation runs on the model, then on each engine. The first result that differs from the
// model's ends the run. An operation that an engine does not support is skipped for that engine
// only, and counted.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { CaseRandom } from "../../../engines/conformance/bytes.ts";
import type { EngineModule } from "../../../engines/engine.ts";
import { EngineSubject } from "./engine-subject.ts";
import { ModelSubject } from "./model-subject.ts";
import type { Operation } from "./operation.ts";
import { describeOutputDifference } from "./output.ts";
import { describeVariant, drawVariants } from "./variant.ts";

/** A result of an engine that differs from the model's. */
export interface Divergence {
  readonly module: EngineModule;
  /** Index of the operation in the list. */
  readonly index: number;
  /** A description of the difference, or of the thrown error. */
  readonly problem: string;
  /** The options with which the engine was open at that operation. */
  readonly variant: string;
}

export interface Comparison {
  readonly divergence: Divergence | undefined;
  /** The number of skipped operations, by engine name. */
  readonly skipped: ReadonlyMap<string, number>;
}

/** The seed determines the options of each engine, independently of the other engines. */
export async function compareEngines(
  modules: readonly EngineModule[],
  operations: readonly Operation[],
  seed: number,
): Promise<Comparison> {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-differential-"));
  const subjects: EngineSubject[] = [];
  const skipped = new Map<string, number>();
  try {
    for (const module of modules) {
      const variants = drawVariants(module, new CaseRandom(seed));
      subjects.push(new EngineSubject(module, path.join(root, module.name), variants));
    }
    const divergence = await findDivergence(subjects, operations, skipped);
    return { divergence, skipped };
  } finally {
    // Closing may fail too, because an engine can be in any state after a divergence.
    for (const subject of subjects) await subject.close().catch(() => {});
    fs.rmSync(root, { recursive: true, force: true });
  }
}

async function findDivergence(
  subjects: readonly EngineSubject[],
  operations: readonly Operation[],
  skipped: Map<string, number>,
): Promise<Divergence | undefined> {
  const model = new ModelSubject();
  for (const subject of subjects) {
    const problem = await captureProblem(() => subject.open());
    if (problem !== undefined) return createDivergence(subject, 0, problem);
  }
  for (const [index, operation] of operations.entries()) {
    const expected = model.apply(operation);
    for (const subject of subjects) {
      const problem = await captureProblem(async () => {
        const actual = await subject.apply(operation);
        if (actual !== undefined) return describeOutputDifference(expected, actual);
        const { name } = subject.module;
        skipped.set(name, (skipped.get(name) ?? 0) + 1);
        return undefined;
      });
      if (problem !== undefined) return createDivergence(subject, index, problem);
    }
  }
  for (const subject of subjects) {
    const problem = await captureProblem(() => subject.close());
    if (problem !== undefined) return createDivergence(subject, operations.length, problem);
  }
  return undefined;
}

/** Returns the problem that the call returns or the error that it throws, if any, as text. */
async function captureProblem(call: () => Promise<unknown>): Promise<string | undefined> {
  try {
    const problem = await call();
    return typeof problem === "string" ? problem : undefined;
  } catch (error) {
    return `threw ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`;
  }
}

function createDivergence(
  { module, variant }: EngineSubject,
  index: number,
  problem: string,
): Divergence {
  return { module, index, problem, variant: describeVariant(variant) };
}
