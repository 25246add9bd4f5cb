// Advice for a pasted YCSB command: the ringbench equivalents of its bindings and flags.
//
// The launcher bin/ycsb of github.com/brianfrankcooper/YCSB lists the bindings and the flags. It
// takes `COMMAND BINDING [FLAGS]`, and passes the binding's class to the Java client as `-db`.

import { isBuiltInEngine } from "../../../engines/registry.ts";
import { quoteInput } from "../../../workloads/nearest.ts";
import { PRESETS } from "../../../workloads/ycsb/presets.ts";

interface Binding {
  /** Matches the binding's name, its Java class, and the prefix of its properties. */
  readonly name: RegExp;
  readonly flags: string;
}

const BINDINGS: readonly Binding[] = [
  { name: /redis|valkey/i, flags: "--store redis://HOST:6379 (--store redis starts a server)" },
  {
    name: /cassandra|scylla/i,
    flags: "--store cassandra://HOST:9042 (--store cassandra starts a server)",
  },
  {
    name: /jdbc|postgre/i,
    flags: "--store postgres://USER@HOST:5432/DATABASE (--store postgres starts a server)",
  },
  { name: /etcd/i, flags: "--store etcd://HOST:2379 (--store etcd starts a server)" },
  { name: /rocksdb/i, flags: "--engine rocksdb --dir DIR" },
  // BasicDB stores nothing.
  { name: /^basic$|\.BasicDB$/i, flags: "--engine null" },
];

const ANY_STORE = "--store ADDRESS for a database, or --engine NAME for an embedded engine";

/** Explains a binding, given by its name (`ycsb load redis`) or by its class (`-db CLASS`). */
export function explainBinding(given: string): string {
  if (PRESETS.some(({ name }) => name === given))
    return `to select a workload, use --preset ${given}`;
  const engineFlags = isBuiltInEngine(given) ? `--engine ${given} --dir DIR` : undefined;
  const flags = BINDINGS.find(({ name }) => name.test(given))?.flags ?? engineFlags;
  if (flags !== undefined) return `ringbench uses flags instead of YCSB's bindings: use ${flags}`;
  const problem = `ringbench has no equivalent of the YCSB binding ${quoteInput(given)}`;
  return `${problem}: use ${ANY_STORE}, or write an adapter (docs/extend/own-store.md)`;
}

/** Properties of the Cassandra and JDBC bindings that do not begin with the binding's name. */
const CONNECTION_PROPERTY = /^(?:hosts|port|db\.(?:driver|url|user|passwd))$/;

/** Returns advice for a property that configures a binding, and undefined for any other. */
export function explainBindingProperty(property: string): string | undefined {
  const [, prefix = ""] = /^(\w+)\./.exec(property) ?? [];
  const known = BINDINGS.find(({ name }) => name.test(prefix))?.flags;
  const flags = known ?? (CONNECTION_PROPERTY.test(property) ? "--store ADDRESS" : undefined);
  if (flags === undefined) return undefined;
  // The text is the same for all properties of a binding, so that it can be printed once.
  const properties = known === undefined ? "hosts, port and db.*" : `${prefix}.*`;
  return `the properties ${properties} configure a YCSB binding: remove them, and use ${flags}`;
}

const JAVA_FLAG_ADVICE = "it configures YCSB's Java process, and has no equivalent: remove it";
const PHASES_ADVICE = "YCSB's phases are `ringbench ycsb load` and `ringbench ycsb run`";

/** These flags, named without dashes, do not exist in `ringbench ycsb`. */
const FLAGS_IN_YCSB: ReadonlyMap<string, string> = new Map(
  Object.entries({
    cp: JAVA_FLAG_ADVICE,
    "jvm-args": JAVA_FLAG_ADVICE,
    load: PHASES_ADVICE,
    run: PHASES_ADVICE,
    t: PHASES_ADVICE,
    db: PHASES_ADVICE,
    records: "use -p recordcount=N",
    recordcount: "use -p recordcount=N",
    operations: "use -p operationcount=N",
    operationcount: "use -p operationcount=N",
    clients: "use -threads",
    rate: "use -target",
  }),
);

/** The ringbench flags that replace YCSB's flags and properties in commands other than `ycsb`. */
const FLAGS_ELSEWHERE: ReadonlyMap<string, string> = new Map(
  Object.entries({
    target: "--rate",
    recordcount: "--records",
    operationcount: "--operations",
    threadcount: "--clients",
    maxexecutiontime: "--time",
  }),
);

/**
 * Returns advice for an unknown flag that comes from YCSB, and undefined for any other.
 *
 * @param commandName such as `engines` or `ycsb run`
 * @param known the flags of that command
 */
export function explainYcsbFlag(
  commandName: string,
  flag: string,
  known: readonly string[],
): string | undefined {
  const name = flag.replace(/^--?/, "");
  if (commandName.startsWith("ycsb")) return FLAGS_IN_YCSB.get(name);
  const replacement = FLAGS_ELSEWHERE.get(name);
  if (replacement !== undefined && known.includes(replacement))
    return `use ${replacement} instead of YCSB's ${name}`;
  const isMeasuring = ["ringbench", "engines", "run"].includes(commandName);
  if (!isMeasuring || !["-P", "-p", "-s", "-load"].includes(flag)) return undefined;
  return `it is a YCSB flag, and ${PHASES_ADVICE}`;
}

/** Returns advice for an unknown subcommand that comes from YCSB, and undefined for any other. */
export function explainYcsbCommand(commandName: string, given: string): string | undefined {
  if (commandName === "ringbench" && given === "load") return PHASES_ADVICE;
  if (commandName !== "ycsb" || given !== "shell") return undefined;
  return "YCSB's shell has no equivalent; for a cluster, use `ringbench get`, `put` and `scan`";
}
