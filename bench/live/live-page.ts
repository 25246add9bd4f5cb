// A read-only web page that shows a running experiment, accessible only from this machine.

import fs from "node:fs";
import { type LoopbackServer, serveOnLoopback } from "../../cluster/server/routes.ts";
import type { Row } from "../../reports/model/result.ts";
import type { RunProgress } from "../measure/progress.ts";
import type { PlannedTrial } from "../plan/planned-run.ts";
import type { ExecuteSteps } from "../run/executor.ts";
import type { RunObserver } from "../run/run-observer.ts";

/** Listens on a free port. */
export function openLivePage(state: LiveExperiment): Promise<LoopbackServer> {
  const page = fs.readFileSync(new URL("./live-page.html", import.meta.url));
  return serveOnLoopback({
    "/": () => ["text/html; charset=utf-8", page],
    "/state.json": () => ["application/json", JSON.stringify(state)],
  });
}

/** Maximum number of throughput samples kept per run, one for every 100 ms. */
const RATES_MAX = 600;

interface ActiveRun {
  label: string;
  finished: number;
  total: number;
  opsPerSec: number;
  readonly rates: number[];
}

/** The state of an experiment as the page shows it. */
export class LiveExperiment {
  readonly #title: string;
  readonly #runs: number;
  readonly #current = new Set<ActiveRun>();
  readonly #rows: object[] = [];
  #ended = 0;

  /** @param runs total number of runs. */
  constructor(title: string, runs: number) {
    this.#title = title;
    this.#runs = runs;
  }

  /** Wraps `execute` to observe its runs. */
  observe(execute: ExecuteSteps): ExecuteSteps {
    return (trial, observer) => this.#observeTrial(trial, observer, execute);
  }

  async *#observeTrial(
    trial: PlannedTrial,
    observer: RunObserver,
    execute: ExecuteSteps,
  ): ReturnType<ExecuteSteps> {
    const label = trial.runs[0]!.workload.name;
    const current: ActiveRun = { label, finished: 0, total: 0, opsPerSec: 0, rates: [] };
    this.#current.add(current);
    let remaining = trial.runs.length;
    try {
      const progress = trackProgress(current, observer.progress);
      for await (const row of execute(trial, { ...observer, progress })) {
        if (row.skipped === undefined) this.#rows.push(summariseRow(row));
        remaining--;
        this.#ended++;
        yield row;
      }
    } finally {
      this.#current.delete(current);
      this.#ended += remaining;
    }
  }

  /** Serialises the state for the page. */
  toJSON(): object {
    const rows = this.#rows.toReversed();
    const current = [...this.#current];
    return { title: this.#title, runs: this.#runs, ended: this.#ended, current, rows };
  }
}

function trackProgress(current: ActiveRun, progress: RunProgress): RunProgress {
  return {
    begin: (label, timed) => {
      Object.assign(current, { label, finished: 0, total: 0, opsPerSec: 0 });
      current.rates.length = 0;
      progress.begin(label, timed);
    },
    update: (state) => {
      const { finished, total, opsPerSec } = state;
      Object.assign(current, { finished, total, opsPerSec });
      current.rates.push(Math.round(opsPerSec));
      if (current.rates.length > RATES_MAX) current.rates.shift();
      progress.update(state);
    },
    end: (row) => progress.end(row),
    reportSkipped: (line) => progress.reportSkipped(line),
  };
}

function summariseRow(row: Row): object {
  const { engine, benchmark, run, opsPerSec, errors, latencyNs, staleness, failure } = row;
  return {
    engine,
    benchmark,
    run,
    opsPerSec,
    errors,
    failure,
    ...(latencyNs === undefined ? {} : { p99Ms: latencyNs.p99 / 1e6 }),
    ...(staleness === undefined || staleness.reads === 0
      ? {}
      : { staleFraction: staleness.staleReads / staleness.reads }),
  };
}
