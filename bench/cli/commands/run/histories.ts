// `run --histories`: writes one file per run, with all client requests and their responses.

import fs from "node:fs";
import path from "node:path";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import type { RunObserver } from "../../../run/run-observer.ts";
import { hasWorkloadFile } from "../../../system/input/workload-file.ts";
import { UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";

export class RunHistories {
  readonly #dir: string;
  /** Files of linearizable keyspaces, which must pass the check. */
  readonly #linearizableFiles: string[] = [];

  constructor(out: string) {
    this.#dir = path.join(out, "histories");
  }

  /** Throws UsageError for a workload whose requests are not recorded. */
  check(runs: readonly PlannedRun[]): void {
    const run = runs.find((each) => hasWorkloadFile(each) || each.sequence !== undefined);
    if (run === undefined) return;
    const subject = hasWorkloadFile(run) ? run.workload.name : "a sequence";
    throw new UsageError(`the requests of ${subject} are not recorded; remove --histories`);
  }

  /** Writes the history of a run, replacing that of an earlier attempt. */
  observe({ index, cluster }: PlannedRun): Pick<RunObserver, "onHistory"> {
    const file = path.join(this.#dir, `run-${index}.jsonl`);
    return {
      onHistory: (events) => {
        fs.mkdirSync(this.#dir, { recursive: true });
        saveFile(file, events.map((event) => `${JSON.stringify(event)}\n`).join(""));
        if (cluster?.conflicts === "linearizable") this.#linearizableFiles.push(file);
      },
    };
  }

  /** Returns lines that give the location of the files, and the command that checks them. */
  describe({ program }: CliContext): string[] {
    const check = `${program} check-history FILE --model register --format jsonl`;
    if (this.#linearizableFiles.length === 0) return [`histories: ${this.#dir}`];
    return [
      `histories: ${this.#dir}; each history of a linearizable keyspace must pass \`${check}\``,
    ];
  }
}
