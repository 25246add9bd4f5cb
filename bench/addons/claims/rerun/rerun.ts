// `run RESULT`: measures the experiment or the command of a result again, on this machine.

import { isBuiltInEngine } from "../../../../engines/registry.ts";
import type { ResultRerunner } from "../../../cli/commands/run/command.ts";
import { provideNamedEngines } from "../../../cli/terminal/named-engines.ts";
import { listCodeAndAddresses } from "../../../methods/experiment/earlier-result.ts";
import { checkRepeatFolder } from "../../../run/journal/row-origins.ts";
import { isSimulated } from "../../../targets.ts";
import { applyEngineDefaults, findChangedDefaults } from "./changed-defaults.ts";
import { refuseAddresses, refuseCode } from "./refusals.ts";
import { createRerunCommand, isCommandResult } from "./rerun-command.ts";
import { restoreCode } from "./restore-code.ts";
import { supplyMissing } from "./supply.ts";

export const prepareRerun: ResultRerunner["prepareRerun"] = async (context, stored, options) => {
  const { file, flags, command } = options;
  const { out, store, supply = [] } = flags;
  const isAllowed = flags.allowCode === true;
  if (!flags.dryRun && !isCommandResult(stored)) checkRepeatFolder(out, stored);
  const complete = supplyMissing(file, stored, supply);
  const earlier = restoreCode(complete, { isAllowed, out, show: context.out });
  if (!flags.dryRun && store === undefined) {
    // A folder is code, which a result must not build before it is trusted.
    const engines = Object.keys(earlier.engineDefaults ?? {}).filter(isBuiltInEngine);
    // Only a driver that is built can tell whether its defaults have changed since the result.
    if (!earlier.rows.every(isSimulated)) await provideNamedEngines(context, engines);
  }
  const defaults = await findChangedDefaults(earlier.engineDefaults);
  if (isCommandResult(earlier)) {
    const text = JSON.stringify(earlier.experiment);
    return createRerunCommand(file, earlier, { text, by: command, out, defaults });
  }
  return {
    earlier,
    text: JSON.stringify(applyEngineDefaults(earlier.experiment, defaults)),
    checkTrust(experiment) {
      const { code, addresses } = listCodeAndAddresses(experiment);
      if (store === undefined) refuseAddresses(file, addresses);
      if (!isAllowed) refuseCode(code);
    },
  };
};
