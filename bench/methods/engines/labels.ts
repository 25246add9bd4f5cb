// Names and orders the rows of `engines`, and its trials in the journal. Baselines and journals
// depend on these names.

import type { Row } from "../../../reports/model/result.ts";
import { getStore } from "../../../reports/stored/rows.ts";
import type { Configuration } from "../../plan/configurations.ts";
import type { ExperimentRun, ExperimentTrial } from "../../plan/plan.ts";
import { numberRepeated } from "../../plan/sequence.ts";
import { stripPlanFields } from "../../run/execute-run.ts";
import { type ComparedStores, hasVariants } from "./experiment.ts";

export class StoreLabels {
  readonly #names: ReadonlyMap<Configuration, string>;
  /** The benchmarks that each trial has reported so far, by the names in their rows. */
  readonly #reported = new Map<ExperimentTrial, string[]>();

  readonly #requested: ComparedStores["requested"];

  constructor({ configurations, getName, requested }: ComparedStores) {
    this.#requested = requested;
    this.#names = new Map(configurations.map((each) => [each, getName(each.settings)]));
  }

  getName(configuration: Configuration): string {
    return this.#names.get(configuration)!;
  }

  /** Returns the name or path by which the user gave the engine of a row. */
  findEngine({ engine }: Row): string {
    return [...this.#names].find(([, name]) => name === engine)?.[0].settings.engine ?? engine;
  }

  /** The key has a position instead of the settings, since a started database changes its port. */
  readonly identify = ({ configuration, runs }: ExperimentTrial): string => {
    const name = this.getName(configuration);
    const siblings = [...this.#names.keys()].filter((each) => this.getName(each) === name);
    const position = siblings.indexOf(configuration);
    return JSON.stringify([name, position, getVariedFactors(configuration), runs[0]!.repeat]);
  };

  /** Removes the fields that the result's `config` has, and numbers repeated benchmarks. */
  readonly label = (row: Row, { sequence }: ExperimentRun, trial: ExperimentTrial): Row => {
    // A workload file has its own name, which may equal that of another file.
    const reported = [...(this.#reported.get(trial) ?? []), row.benchmark];
    this.#reported.set(trial, reported);
    const benchmark = numberRepeated(reported).at(-1)!;
    const varied = getVariedFactors(trial.configuration);
    const workload = sequence!.workloads.length > 1 && { workload: benchmark };
    const engine = this.getName(trial.configuration);
    const factors = varied && { factors: { ...varied, ...workload } };
    const { settings: planned } = trial.configuration;
    const { settings, ...declared } = getStore(row);
    const store = {
      ...declared,
      ...(planned.as !== undefined && { label: planned.as }),
      ...(settings && hasVariants(planned, this.#requested) && { settings }),
    };
    return { ...stripPlanFields(row), engine, store, benchmark, ...factors };
  };

  /** Sorts by store, benchmark and number of cores. Settings and repeats keep their order. */
  sort(rows: readonly Row[], benchmarks: readonly string[]): Row[] {
    const names = [...this.#names.values()];
    const numbered = numberRepeated(benchmarks);
    const findPosition = ({ engine, benchmark }: Row) => {
      return names.indexOf(engine) * numbered.length + numbered.indexOf(benchmark);
    };
    return rows.toSorted((a, b) => {
      return findPosition(a) - findPosition(b) || (a.cores ?? 1) - (b.cores ?? 1);
    });
  }
}

function getVariedFactors({ factors }: Configuration): Row["factors"] {
  return Object.keys(factors).length === 0 ? undefined : factors;
}
