// `run --histories`: writes a file for each run, with all requests of its clients and their
// answers.

import fs from "node:fs";
import path from "node:path";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import type { RunObserver } from "../../../run/execute-run.ts";
import type { CliContext } from "../../context.ts";

export class RunHistories {
  readonly #dir: string;
  /** Files of linearizable keyspaces, which must pass the check. */
  readonly #strict: string[] = [];

  constructor(out: string) {
    this.#dir = path.join(out, "histories");
  }

  /** Writes the history of a run, replacing that of an earlier try. */
  observe({ index, cluster }: PlannedRun): Pick<RunObserver, "onHistory"> {
    const file = path.join(this.#dir, `run-${index}.jsonl`);
    return {
      onHistory: (events) => {
        fs.mkdirSync(this.#dir, { recursive: true });
        saveFile(file, events.map((event) => `${JSON.stringify(event)}\n`).join(""));
        if (cluster?.conflicts === "linearizable") this.#strict.push(file);
      },
    };
  }

  /** Lines that name the files, and the command that checks them. */
  describe({ program }: CliContext): string[] {
    const check = `${program} check-history FILE --model register --format jsonl`;
    if (this.#strict.length === 0) return [`histories: ${this.#dir}`];
    return [`histories: ${this.#dir}; of linearizable keyspaces each has to pass \`${check}\``];
  }
}
