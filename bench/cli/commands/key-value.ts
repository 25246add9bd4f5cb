// `ringbench get|put|delete|scan`: sends single requests to a running cluster.

import { Command } from "commander";
import type { ClusterClient, GetResult } from "../../../cluster/client.ts";
import { inspectKey } from "../../../cluster/inspection/inspect-key.ts";
import {
  type Consistency,
  LEVELS,
  toReadConsistency,
} from "../../../cluster/replication/consistency.ts";
import {
  decodeContext,
  encodeContext,
  formatContext,
  parseContext,
} from "../../../cluster/versioning/codec.ts";
import type { AnsweredBy } from "../../../cluster/wire/message.ts";
import type {
  KeyReplicasDocument,
  KeyValueDocument,
  ScanEntry,
} from "../../../reports/model/commands/cluster.ts";
import { parseCount } from "../../spec/numbers.ts";
import { createClientRuntime } from "../../stores/cluster/real-runtime.ts";
import { Exit, parseChoice, parseExactChoice, UsageError } from "../../system/usage.ts";
import { readClientCredentials } from "../../targets/credentials.ts";
import type { CliContext } from "../context.ts";
import { connectToCluster } from "../flags/cluster-connection.ts";
import { getOutputWidth, printLines } from "../terminal/print-lines.ts";
import { formatReplicaTable } from "../terminal/replica-table.ts";
import { AdminTarget, addTargetFlags, type TargetFlags } from "./cluster/target.ts";

interface RequestFlags extends TargetFlags {
  readonly consistency?: string;
  readonly keyspace?: string;
  readonly context?: string;
  readonly blind?: true;
  readonly from?: string;
  readonly to?: string;
  readonly limit?: string;
  readonly replicas?: true;
  readonly json?: true;
}

/** The client and settings of a request. */
interface RequestTarget {
  readonly client: ClusterClient;
  readonly keyspace: string;
  readonly options: { readonly consistency?: Consistency };
  readonly isLinearizable: boolean;
}

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);
const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

export function createGetCommand(context: CliContext, done: (exit: Exit) => void): Command {
  const command = new Command("get")
    .argument("<key>", "UTF-8 text")
    .option("--replicas", "show the state and versions of each replica, and repair nothing");
  return addRequestFlags(command).action(async (key: string, flags: RequestFlags) => {
    if (flags.replicas) return done(await printReplicas(context, key, flags));
    const result = await withClient(context, flags, ({ client, keyspace, options }) =>
      client.get(keyspace, encode(key), options),
    );
    print(context, key, result, flags);
    if (result.values.length > 0) return;
    context.warn(`the key ${JSON.stringify(key)} does not exist`);
    done(Exit.bad);
  });
}

async function printReplicas(context: CliContext, key: string, flags: RequestFlags): Promise<Exit> {
  if (flags.consistency !== undefined) {
    throw new UsageError("--replicas queries every replica: leave out --consistency");
  }
  const target = new AdminTarget(context, flags);
  const runtime = createClientRuntime(`client-${process.pid}`, context);
  const options = { ...readClientCredentials(flags), key, keyspace: flags.keyspace };
  const report = await inspectKey(runtime, { ...options, addresses: target.listAddresses() });
  if (flags.json) context.out(`${JSON.stringify(report satisfies KeyReplicasDocument)}\n`);
  else printLines(context, formatReplicaTable(report, getOutputWidth(context)));
  if (report.exists) return Exit.ok;
  const mayExist = report.replicas.some(({ node, state }) => {
    return state === "rebuilding" || report.notCompared.includes(node);
  });
  return mayExist ? Exit.inconclusive : Exit.bad;
}

export function createPutCommand(context: CliContext): Command {
  const command = new Command("put")
    .argument("<key>", "UTF-8 text")
    .argument("<value>", "UTF-8 text")
    .option(
      "--context <text>",
      "causal context of an earlier read, as printed by --json; replaces the values of that read",
    )
    .option("--blind", "write without a context: the value becomes a sibling of existing values");
  return addRequestFlags(command).action((key: string, value: string, flags: RequestFlags) =>
    write(context, key, flags, (target, causalContext) =>
      target.client.put(target.keyspace, encode(key), encode(value), {
        ...target.options,
        ...causalContext,
      }),
    ),
  );
}

export function createDeleteCommand(context: CliContext): Command {
  const command = new Command("delete")
    .argument("<key>", "UTF-8 text")
    .option(
      "--context <text>",
      "causal context of an earlier read, as printed by --json; deletes the values of that read",
    );
  return addRequestFlags(command).action((key: string, flags: RequestFlags) =>
    write(context, key, flags, (target, causalContext) =>
      target.client.delete(target.keyspace, encode(key), {
        ...target.options,
        ...causalContext,
        blind: true,
      }),
    ),
  );
}

export function createScanCommand(context: CliContext): Command {
  const command = new Command("scan")
    .option("--from <key>", "first key (default: the smallest key)")
    .option("--to <key>", "end key, exclusive (default: none)")
    .option("--limit <n>", "maximum number of keys (default: all)");
  return addRequestFlags(command, "print one JSON line per key: {key, values}").action(
    (flags: RequestFlags) => {
      const limit =
        flags.limit === undefined ? Infinity : parseCount("--limit", flags.limit, { min: 1 });
      return withClient(context, flags, (target) => printScan(context, target, flags, limit));
    },
  );
}

/** Prints each page as it arrives, so that a scan of any size takes little memory. */
async function printScan(
  context: CliContext,
  { client, keyspace, options }: RequestTarget,
  { from = "", to, json }: RequestFlags,
  limit: number,
): Promise<void> {
  const range = { from: encode(from), ...(to === undefined ? {} : { to: encode(to) }) };
  let count = 0;
  for await (const page of client.scan(keyspace, range, options)) {
    for (const { key, values } of page.entries) {
      const entry: ScanEntry = { key: decode(key), values: values.map(decode) };
      if (count === limit) {
        const next = JSON.stringify(entry.key);
        context.warn(`stopped at --limit ${limit}; the next key is ${next}: pass it to --from`);
        return;
      }
      count++;
      context.out(`${json ? JSON.stringify(entry) : [entry.key, ...entry.values].join("\t")}\n`);
    }
  }
}

function addRequestFlags(
  command: Command,
  jsonHelp = "print JSON: {key, values, context, answeredBy}",
): Command {
  return addTargetFlags(command)
    .option("--consistency <level>", `${LEVELS.join(", ")} (default: QUORUM)`)
    .option("--keyspace <name>", "keyspace to use (default: the first)")
    .option("--json", jsonHelp);
}

/** Writes with the key's current causal context, unless `--context` or `--blind` is given. */
async function write(
  context: CliContext,
  key: string,
  flags: RequestFlags,
  run: (
    target: RequestTarget,
    causalContext: { readonly context?: Uint8Array },
  ) => Promise<{ readonly answeredBy: AnsweredBy }>,
): Promise<void> {
  if (flags.context !== undefined && flags.blind) {
    throw new UsageError("--context cannot be used with --blind: choose one");
  }
  await withClient(context, flags, async (target) => {
    const { client, keyspace, options, isLinearizable } = target;
    const needsRead = flags.context === undefined && !flags.blind && !isLinearizable;
    const { consistency } = options;
    const readOptions =
      consistency === undefined ? {} : { consistency: toReadConsistency(consistency) };
    const causalContext = needsRead
      ? (await client.get(keyspace, encode(key), readOptions)).context
      : flags.context && encodeContext(parseContext(flags.context));
    const { answeredBy } = await run(target, causalContext ? { context: causalContext } : {});
    if (!flags.json) return;
    const { values, context: currentContext } = await client.get(
      keyspace,
      encode(key),
      readOptions,
    );
    print(context, key, { values, context: currentContext, answeredBy }, flags);
  });
}

async function withClient<T>(
  context: CliContext,
  flags: RequestFlags,
  run: (target: RequestTarget) => Promise<T>,
): Promise<T> {
  const cluster = new AdminTarget(context, flags).listAddresses().join(",");
  const connection = await connectToCluster(context, { ...flags, cluster });
  try {
    const { client, keyspaces } = connection;
    const names = keyspaces.map((each) => each.name);
    const keyspace = parseExactChoice("keyspace", flags.keyspace ?? names[0]!, names);
    const { conflicts } = keyspaces.find((each) => each.name === keyspace)!;
    const isLinearizable = conflicts === "linearizable";
    const { consistency } = flags;
    const options =
      consistency === undefined
        ? {}
        : { consistency: { level: parseChoice("level", consistency, LEVELS) } };
    return await run({ client, keyspace, options, isLinearizable });
  } finally {
    connection.close();
  }
}

function print(
  { out }: CliContext,
  key: string,
  { values, context, answeredBy }: Pick<GetResult, "values" | "context" | "answeredBy">,
  { json }: RequestFlags,
): void {
  const texts = values.map(decode);
  if (json) {
    const causalContext = context === undefined ? null : formatContext(decodeContext(context));
    const document: KeyValueDocument = { key, values: texts, context: causalContext, answeredBy };
    out(`${JSON.stringify(document)}\n`);
  } else if (texts.length > 0) out(`${texts.join("\n")}\n`);
}
