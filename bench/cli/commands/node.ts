// `ringbench node --config FILE`: runs one node of a cluster in this process.

import { flushCompileCache } from "node:module";
import { setFlagsFromString } from "node:v8";
import { Command } from "commander";
import type { Runtime } from "../../../cluster/runtime.ts";
import { type NodeConfig, nodeConfigSchema } from "../../../cluster/server/node-config.ts";
import { NodeProcess } from "../../../cluster/server/node-process.ts";
import { loadEngine } from "../../../engines/registry.ts";
import type { StartedNode } from "../../../reports/model/commands/cluster.ts";
import { Random } from "../../../workloads/random.ts";
import { EngineMeter } from "../../costs/engine-meter.ts";
import { toFailure } from "../../run/failure.ts";
import { serveActivity } from "../../stores/cluster/activity-channel.ts";
import { claimData, findFolderNode, readConfigFile } from "../../stores/cluster/node-settings.ts";
import { createParentProvider } from "../../stores/cluster/process-provider.ts";
import { createRuntimeWithoutNetwork } from "../../stores/cluster/real-runtime.ts";
import { checkNoTwinRuns } from "../../stores/cluster/running-nodes.ts";
import { exitWhenStdinCloses } from "../../system/folders.ts";
import { Exit, UsageError } from "../../system/usage.ts";
import type { CliContext } from "../context.ts";
import { printSchema } from "../schema-flag.ts";
import { Interrupt } from "../terminal/interrupt.ts";
import { provideNamedEngines } from "../terminal/named-engines.ts";

const EXAMPLE = `
Example:
  $ ringbench node --config n1.yaml

n1.yaml, for the first of three nodes on this machine:
  id: n1
  listen: 127.0.0.1:7101
  dir: data/n1
  nodes:
    - { id: n1, address: "127.0.0.1:7101" }
    - { id: n2, address: "127.0.0.1:7102" }
    - { id: n3, address: "127.0.0.1:7103" }
  keyspaces:
    - { name: data, replicas: { dc1: 3 } }

\`ringbench cluster up\` writes such files and starts all nodes. --schema explains every setting.`;

interface NodeFlags {
  readonly config?: string;
  readonly json?: true;
  readonly schema?: true;
  readonly untilEof?: true;
}

/** The hooks of a node whose run is profiled or metered. */
type NodeHooks = Pick<Runtime, "traceRequest" | "frameObserver">;

export function createNodeCommand(
  context: CliContext,
  done: (exit: Exit) => void,
  hooks: NodeHooks = {},
): Command {
  return new Command("node")
    .option("--config <file>", "the node's settings file, YAML or JSON")
    .option("--json", "print a JSON line once the node is serving, and log events as JSON lines")
    .option("--until-eof", "exit when standard input is closed")
    .option("--schema", "print the JSON Schema of the settings, and exit")
    .addHelpText("after", EXAMPLE)
    .action(async (flags: NodeFlags) => {
      if (flags.schema) {
        return printSchema(context, {
          title: "Settings of a ringbench node",
          schema: nodeConfigSchema,
        });
      }
      if (flags.config === undefined)
        throw new UsageError("--config is required: pass the node's settings file");
      if (flags.untilEof) exitWhenStdinCloses();
      const config = readConfigFile(flags.config);
      const local = findFolderNode(flags.config);
      if (local !== undefined) {
        checkNoTwinRuns(context.program, local.dir);
        if (process.env.RINGBENCH_NODE_DIR === undefined) claimData(local);
      }
      await provideNamedEngines(context, [config.engine]);
      done(await runNode(context, config, flags.json === true, hooks));
    });
}

/** Runs until a signal, a drain or a failure ends the node. */
async function runNode(
  context: CliContext,
  config: NodeConfig,
  isJson: boolean,
  hooks: NodeHooks,
): Promise<Exit> {
  const { clock, timer } = context;
  ignoreOutputErrors();
  const ended = Promise.withResolvers<Exit>();
  const interrupt = new Interrupt({ warn: () => {}, clock });
  interrupt.signal.addEventListener("abort", () => ended.resolve(Exit.ok));
  const fail = (error: unknown): void => {
    const { line, exit } = toFailure(error);
    context.warn(line);
    ended.resolve(exit);
  };
  // Lets the autoscaler start and stop nodes through the parent process, if there is one.
  const provider = createParentProvider();
  const { signal } = interrupt;
  const runtime = { ...createRuntimeWithoutNetwork(config.id, context), ...hooks };
  const meter = new EngineMeter(timer);
  const starting = NodeProcess.start({
    signal,
    config,
    runtime,
    // Schedules work for a later tick of the event loop.
    turns: timer,
    ringRandom: new Random(1),
    engine: meter.wrap(await loadEngine(config.engine)),
    readCpuTimes: () => meter.read(),
    ...(provider === undefined ? {} : { provider }),
    onEvent: (event) => {
      if (isJson) context.stderr.write(`${JSON.stringify({ node: config.id, ...event })}\n`);
    },
    warn: (text) => context.warn(text),
    onFailure: fail,
    onDrain: () => ended.resolve(Exit.ok),
    createPage: async (source) => {
      // The module is loaded late, because most nodes serve no page.
      const { createNodePage } = await import("../../live/cluster/node-page.ts");
      return createNodePage(context, config, source);
    },
  });
  const running = await starting.catch((error: unknown) => {
    interrupt.close();
    if (signal.aborted) return undefined;
    throw error;
  });
  if (running === undefined) return Exit.ok;
  // Flush the compile cache now: a killed node never exits cleanly, and would have to compile again
  // on its next start.
  flushCompileCache();
  raiseHeapGrowth();
  serveActivity(() => running.reportActivity());
  const { cluster, id, dc } = config;
  const line: StartedNode = { id, address: running.address, pid: process.pid, dc, cluster };
  context.out(isJson ? `${JSON.stringify(line)}\n` : `${id} is serving at ${running.address}\n`);
  const exit = await ended.promise;
  await running.stop();
  interrupt.close();
  return exit;
}

/**
 * Other commands exit when they cannot print. A node must go on serving when the disk of its log is
 * full, or the reader of the log has ended; it then loses those lines.
 */
function ignoreOutputErrors(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners("error").on("error", () => {});
  }
}

/**
 * V8 starts a full collection when the old generation has less free space than the young one is
 * large (`Heap::IncrementalMarkingLimitReached`). A node keeps its data outside the heap, so under
 * load every collection can become a full one. V8 reads this flag after each full collection
 * (`MemoryController::GrowingFactor`). It is set after the modules have loaded, because V8 rejects
 * code that was cached under other flags. This costs each node about 50 MiB of memory.
 */
function raiseHeapGrowth(): void {
  const isGiven = process.execArgv.some((flag) => /^--heap.growing.percent/.test(flag));
  if (!isGiven) setFlagsFromString("--heap-growing-percent=200");
}
