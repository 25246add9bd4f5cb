// Parses the arguments of `choose` as the command does, without running it. Each `Question` is one
// configuration (workload, requirements and engines) for which `choose` recommends an engine.

import { createChooseCommand } from "../../../../../bench/cli/commands/choose/command.ts";
import { createProcessContext } from "../../../../../bench/cli/context.ts";
import { readSpec } from "../../../../../bench/cli/flags/spec-flags.ts";
import {
  listQuestions,
  type Question,
} from "../../../../../bench/methods/choose/questions/questions.ts";
import { CHOOSE_FIELDS } from "../../../../../bench/methods/choose/questions/spec.ts";

export function parseChooseArgs(args: readonly string[], dataParent: string): Question[] {
  const command = createChooseCommand(createProcessContext([]), () => {}).action(() => {});
  command.parse(args, { from: "user" });
  return listQuestions(readSpec(command, CHOOSE_FIELDS.all), dataParent);
}
