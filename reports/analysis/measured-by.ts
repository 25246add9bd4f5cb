// Finds the command that measured a result. Advice depends on it (text/advice.ts).

import type { Result } from "../model/result.ts";

export type MeasuringCommand = "engines" | "choose" | "start" | "quorum" | "ycsb" | "sim" | "run";

export interface MeasuredBy {
  readonly command: MeasuringCommand;
  /** Whether `run` read the command from a file, which then has its flags. */
  readonly isSaved?: true;
}

export type ResultOrigin = Pick<Result, "kind" | "command" | "experiment" | "choices">;

export function findMeasuredBy(result: ResultOrigin): MeasuredBy {
  if (result.kind === "experiment") return { command: "run" };
  const command = result.kind === "engines" ? findEngineCommand(result) : result.kind;
  return { command, ...(result.command[1] === "run" && { isSaved: true }) };
}

/** Three commands write results of the kind `engines`. The earliest have no `experiment`. */
function findEngineCommand({ command, experiment = {}, choices }: ResultOrigin): MeasuringCommand {
  const named = (["start", "choose"] as const).find((name) => {
    return command[1] === name || name in experiment;
  });
  return named ?? (choices ? "choose" : "engines");
}
