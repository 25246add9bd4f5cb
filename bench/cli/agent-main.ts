// Entry point of the load agents that a runner spawns. It registers only the `agent` command,
// because importing the full command table would create an import cycle.

import module from "node:module";

module.enableCompileCache?.();
const { runProgram } = await import("./program.ts");
const load = async () => (await import("./commands/agent.ts")).createAgentCommand;
await runProgram({ agent: { about: "", load } });
