// Entry point of the load agents that a runner spawns. It registers only the `agent` command,
// because importing the full command table would create an import cycle.

import module from "node:module";

module.enableCompileCache?.();
const { runProgram } = await import("./program.ts");
const { createAgentCommand } = await import("./commands/agent.ts");
await runProgram({ agent: { about: "", load: async () => createAgentCommand } });
