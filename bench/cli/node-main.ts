// Entry point of node processes. It registers only the `node` command. Code that starts nodes
// refers to this file, because referring to the full CLI would create an import cycle.

import module from "node:module";

module.enableCompileCache?.();
const { runProgram } = await import("./program.ts");
const load = async () => (await import("./commands/node.ts")).createNodeCommand;
await runProgram({ node: { about: "", load } });
