// `ringbench agent`: generates load on a cluster on behalf of a runner on another machine.

import { aborted } from "node:util";
import { Command } from "commander";
import type { StartedAgent } from "../../../reports/model/commands/cluster.ts";
import { exitWhenStdinCloses } from "../../system/folders.ts";
import { Exit, UsageError } from "../../system/usage.ts";
import { readClientCredentials, readTlsIdentity } from "../../targets/credentials.ts";
import type { CliContext } from "../context.ts";
import { Interrupt } from "../terminal/interrupt.ts";

const EXAMPLE = `
Examples:
  $ ringbench agent --listen 127.0.0.1:7400
  $ ringbench agent --listen 10.0.0.5:7400 --tls ca.pem,a1.pem,a1-key.pem \\
      --cluster-tls ca.pem,alice.pem,alice-key.pem

Then, on the machine that runs the benchmark:
  $ ringbench run mine.yaml --agents 10.0.0.5:7400,10.0.0.6:7400 --tls ca.pem,bob.pem,bob-key.pem

\`certs node\` creates the agent's --tls files; \`certs client\` creates the other files.`;

interface AgentFlags {
  readonly listen?: string;
  readonly tls?: string;
  readonly clusterTls?: string;
  readonly json?: true;
  readonly untilEof?: true;
}

export function createAgentCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("agent")
    .option("--listen <host:port>", "address that runners connect to; port 0 picks a free port")
    .option("--tls <ca,cert,key>", "the agent's PEM files; required for remote runners")
    .option(
      "--cluster-tls <ca,cert,key>",
      "PEM files for connecting to clusters; for a token, set RINGBENCH_TOKEN",
    )
    .option("--json", "print the address as one JSON line")
    .option("--until-eof", "exit when standard input is closed")
    .addHelpText("after", EXAMPLE)
    .action(async (flags: AgentFlags) => done(await serve(context, flags)));
}

async function serve(context: CliContext, flags: AgentFlags): Promise<Exit> {
  const { listen = "", tls, clusterTls, json, untilEof } = flags;
  if (!/^[^\s/@]+:\d{1,5}$/.test(listen)) {
    const problem = listen === "" ? "--listen is required" : `invalid --listen address ${listen}`;
    throw new UsageError(`${problem}: use HOST:PORT, for example 127.0.0.1:7400`);
  }
  if (untilEof === true) exitWhenStdinCloses();
  const { Agent } = await import("../../agents/agent.ts");
  using interrupt = new Interrupt({ warn: () => {}, clock: context.clock });
  const agent = await Agent.start({
    listen,
    credentials: readClientCredentials(clusterTls === undefined ? {} : { tls: clusterTls }),
    hasClusterTls: clusterTls !== undefined,
    ...(tls === undefined ? {} : { identity: readTlsIdentity(tls) }),
  });
  const { address } = agent;
  const document: StartedAgent = { address, pid: process.pid };
  context.out(json ? `${JSON.stringify(document)}\n` : `listening on ${address}\n`);
  await aborted(interrupt.signal, agent);
  agent.close();
  return Exit.ok;
}
