// The entry of node processes: the command line with only the verb `node`. Code that starts nodes
// names this file, since the full command line would import itself in a circle.

import module from "node:module";

module.enableCompileCache?.();
const { runProgram } = await import("./program.ts");
const { nodeVerb } = await import("./commands/node.ts");
await runProgram({ node: { about: "", load: async () => nodeVerb } });
