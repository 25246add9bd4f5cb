// The environment variables that override the switches `hints` and `antiEntropy` of a node.

import { createChildEnvironment } from "../../system/process/child-environment.ts";

const VARIABLES = { hints: "RINGBENCH_NODE_HINTS", antiEntropy: "RINGBENCH_NODE_ANTI_ENTROPY" };

/** Removes the variables from the environment of a node, so that its file decides. */
export const WITHOUT_SWITCH_VARIABLES: NodeJS.ProcessEnv = {
  [VARIABLES.hints]: undefined,
  [VARIABLES.antiEntropy]: undefined,
};

/**
 * Returns the switches that the environment turns off. A new cluster saves them, because the
 * commands that restart and add nodes may run in another environment.
 */
export function readDisabledSwitches(): Record<string, false> {
  const env = createChildEnvironment();
  const disabled = Object.entries(VARIABLES).filter(([, variable]) => {
    return env[variable] === "false" || env[variable] === "off";
  });
  return Object.fromEntries(disabled.map(([name]) => [name, false]));
}
