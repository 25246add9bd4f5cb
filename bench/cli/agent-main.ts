// The entry of agents that a runner starts: the command line with only the verb `agent`, as the
// full one would import itself in a circle.

import module from "node:module";

module.enableCompileCache?.();
const { runProgram } = await import("./program.ts");
const { agentVerb } = await import("./commands/agent.ts");
await runProgram({ agent: { about: "", load: async () => agentVerb } });
