// The bans on direct access to the outside world: clocks, randomness, timers, files, the network,
// processes and threads. Each ban lists the files that are exempt from it, with a reason. Keep
// these lists short: code that receives such dependencies as parameters can run in virtual time and
// on a simulated disk.

import type { Ban, Exemption } from "./name-rules.ts";

const TESTS: Exemption = {
  path: "test/",
  reason: "tests use real folders and real processes, even if the code under test does not",
};
const CONFORMANCE_PROCESS: Exemption = {
  path: "engines/conformance/process.ts",
  reason: "kill -9 needs a process to kill, and a timeout in case that process hangs",
};
const ERROR_POSITION: Exemption = {
  path: "engines/error-position.ts",
  reason: "Node prints the position of a compile error only when it ends a process",
};
const DB_BENCH: Exemption = {
  path: "bench/addons/rivals/db-bench/program.ts",
  reason: "runs db_bench and compatible programs, to compare them with the engines",
};
const PACKAGE_INFO: Exemption = {
  path: "bench/system/package-info.ts",
  reason: "finds package.json, and gets the measured commit from git",
};
const PROCESS_CLUSTER: Exemption = {
  path: "bench/stores/cluster/process-cluster.ts",
  reason: "starts nodes as local processes, each with its own folder and ports",
};
const RUNNING_NODES: Exemption = {
  path: "bench/stores/cluster/running-nodes.ts",
  reason: "reads the command lines of processes, from /proc or from ps",
};
const RESTORE: Exemption = {
  path: "bench/stores/cluster/restore-snapshot.ts",
  reason: "copies a snapshot to a new folder, which it renames once the copy is complete",
};
const SERVER_PROCESSES: Exemption = {
  path: "bench/addons/databases/servers/server-processes.ts",
  reason: "starts the servers of other stores on this machine",
};
const SERVER_NETWORK: Exemption = {
  path: "bench/addons/databases/servers/network.ts",
  reason: "creates a virtual network for servers of other stores, which a fault can partition",
};
const FAULT_COMMANDS: Exemption = {
  path: "bench/faults/command.ts",
  reason: "runs user-supplied commands that inject faults, and reads their error output",
};
/** The performance regression gate. */
const GATE: Exemption = {
  path: "bench/methods/gate/",
  reason: "checks out the versions to compare, and runs each in a separate process",
};
const DRIVER_BUILDS: Exemption = {
  path: "bench/drivers/",
  reason: "builds drivers with the toolchains of this machine",
};
const CLIENT_HOST: Exemption = {
  path: "bench/measure/native/host.ts",
  reason: "compiles the threads that call a driver",
};
const CLIENT_POOL: Exemption = {
  path: "bench/measure/native/client-pool.ts",
  reason: "native threads wake the event loop through a pipe",
};
const GUARD: Exemption = {
  path: "cluster/simulation/world/guard.ts",
  reason: "blocks access to the real system during a simulation",
};
const GUARD_TEST: Exemption = {
  path: "test/cluster/simulation/world/guard.test.ts",
  reason: "uses the real system to check that the simulation guard blocks it",
};
const GUARD_TESTS: readonly Exemption[] = [
  GUARD_TEST,
  {
    path: "test/cluster/simulation/world/world.test.ts",
    reason: "uses the real system to check that the simulation guard blocks it",
  },
];
const RUNNER: Exemption = {
  path: "bench/run/",
  reason: "measures engines in separate processes, with real resource limits and files",
};
const MEMORY_GROUP: Exemption = {
  path: "bench/system/process/memory-group.ts",
  reason: "configures control groups through their files",
};
const RESTART: Exemption = {
  path: "bench/cli/restart.ts",
  reason: "restarts the command in a control group",
};
const DELEGATED_GROUP: Exemption = {
  path: "bench/cli/delegated-group.ts",
  reason: "moves the command to a control group",
};
const PAUSE_PROBES: Exemption = {
  path: "bench/addons/explain/pause-probes.ts",
  reason: "observes real garbage collections, syncs, event-loop turns and waits for a core",
};
const PAUSED_ENGINE: Exemption = {
  path: "scripts/explain-selftest/paused-engine.ts",
  reason: "plants real pauses of a known length",
};
const CLUSTER_PAGE_SCRIPT: Exemption = {
  path: "reports/page/client/cluster.ts",
  reason: "polls its server from a browser, and says when it last responded",
};
const SCRIPTS: Exemption = {
  path: "scripts/",
  reason: "the build and the CI run on the real machine",
};

export const BANS: readonly Ban[] = [
  {
    what: "a real clock",
    names: [
      ...["Date.now", "Date()", "new Date()", "process.hrtime"],
      ...["performance.now", "performance.timeOrigin"],
    ],
    modules: ["perf_hooks"],
    members: ["process.hrtime"],
    instead: "take the clock as a parameter (the real one is in engines/storage/machine.ts)",
    exemptions: [
      { path: "engines/storage/machine.ts", reason: "implements the only real clock" },
      CLUSTER_PAGE_SCRIPT,
      PAUSED_ENGINE,
      PAUSE_PROBES,
      GUARD,
      GUARD_TEST,
    ],
  },
  {
    what: "unseeded randomness",
    names: ["Math.random", "crypto.randomUUID", "crypto.getRandomValues", "crypto.randomBytes"],
    modules: [],
    members: [
      "crypto.randomUUID",
      "crypto.randomBytes",
      "crypto.randomInt",
      "crypto.randomFillSync",
      "crypto.webcrypto",
      "crypto.getRandomValues",
    ],
    instead:
      "take a seeded generator (workloads/random.ts) as a parameter, so that runs are reproducible",
    exemptions: [
      { path: "cluster/server/certificates.ts", reason: "private keys must be unpredictable" },
      {
        path: "bench/addons/databases/postgres/local.ts",
        reason: "the password must be unpredictable",
      },
      GUARD_TEST,
    ],
  },
  {
    what: "a real timer",
    names: ["setTimeout", "setInterval", "setImmediate"],
    modules: ["timers", "timers/promises"],
    members: ["util.setTimeout"],
    instead:
      "take timers as a parameter (the real ones are in " +
      "bench/measure/time/timer.ts); in tests, wait for an event",
    exemptions: [
      { path: "bench/measure/time/timer.ts", reason: "implements the only real timer" },
      CLUSTER_PAGE_SCRIPT,
      PAUSED_ENGINE,
      PAUSE_PROBES,
      { path: "bench/system/process/reaper-main.ts", reason: "waits for killed processes to end" },
      {
        path: "engines/storage/machine.ts",
        reason: "yields to the event loop during long synchronous work, and stops idle threads",
      },
      CONFORMANCE_PROCESS,
      GUARD,
      ...GUARD_TESTS,
      {
        path: "test/bench/virtual-time.ts",
        reason: "waits for an event-loop tick, so that pending microtasks finish",
      },
    ],
  },
  {
    what: "the real file system",
    names: [],
    modules: ["fs", "fs/promises"],
    members: [],
    instead: "take a FileSystem (engines/storage/filesystem.ts), so that it can be simulated",
    exemptions: [
      TESTS,
      SCRIPTS,
      { path: "engines/storage/machine.ts", reason: "implements the real FileSystem" },
      { path: "engines/storage/mapped-tail.ts", reason: "is part of the real FileSystem" },
      { path: "engines/storage/folder-lock.ts", reason: "holds a lock on an open file" },
      { path: "engines/storage/process-limits.ts", reason: "reads the limits from /proc" },
      {
        path: "bench/measure/costs/thread-times.ts",
        reason: "reads the CPU time of threads from /proc",
      },
      {
        path: "bench/addons/explain/wait-lines.ts",
        reason: "reads the source of profiled functions",
      },
      {
        path: "engines/storage/save-file.ts",
        reason: "preserves links, modes and owners, which the FileSystem interface does not expose",
      },
      {
        path: "bench/fault-suite/",
        reason: "damages files that native engines open directly",
      },
      {
        path: "docs/examples/tiny-store.ts",
        reason: "is an example store that keeps its own records in files",
      },
      {
        path: "engines/conformance/parent-pipe.ts",
        reason: "reports its progress to its parent process synchronously",
      },
      { path: "bench/doctor/environment.ts", reason: "describes the machine" },
      { path: "bench/system/", reason: "reads user-supplied files, and creates folders" },
      {
        path: "bench/methods/",
        reason: "checks and cleans the folders that a benchmark's settings name",
      },
      {
        path: "bench/spec/",
        reason: "finds presets, and the modules that a benchmark's settings name",
      },
      { path: "bench/live/live-page.ts", reason: "reads the page that it serves" },
      ...["user-modules", "imports", "reachable-code", "packages"].map((name) => ({
        path: `bench/plan/${name}.ts`,
        reason: "follows imports through symbolic links, as Node does",
      })),
      { path: "bench/cli/", reason: "checks and writes the folders that a command line names" },
      GATE,
      PROCESS_CLUSTER,
      RESTORE,
      FAULT_COMMANDS,
      { path: "bench/addons/", reason: "are commands and targets, with files of their own" },
      {
        path: "bench/stores/cluster/cluster-folder.ts",
        reason: "inspects the folder that the user names",
      },
      {
        path: "bench/stores/cluster/node-settings.ts",
        reason: "finds the data of a moved or copied node",
      },
      RUNNING_NODES,
      RUNNER,
      DRIVER_BUILDS,
      CLIENT_HOST,
      CLIENT_POOL,
      GUARD,
      { path: "reports/files/write.ts", reason: "writes reports to disk" },
      { path: "reports/page/page.ts", reason: "reads chart.js from its package" },
      { path: "reports/page/client-script.ts", reason: "reads the modules of a page's script" },
    ],
  },
  {
    what: "a write that can lose the file on a full disk",
    names: ["fs.writeFileSync", "fs.writeFile", "fs.createWriteStream", "fs.copyFileSync"],
    modules: [],
    members: ["fs.writeFileSync", "fs.writeFile", "fs.createWriteStream", "fs.copyFileSync"],
    instead:
      "use saveFile (engines/storage/save-file.ts), which keeps " +
      "the old contents if the write fails",
    exemptions: [
      TESTS,
      SCRIPTS,
      {
        path: "engines/storage/save-file.ts",
        reason: "writes in place if there is no alternative",
      },
      {
        path: "bench/run/worker/trial-tasks.ts",
        reason: "a sync would give the engine time to save its last writes before the kill",
      },
      {
        path: "bench/addons/repair/repair-cluster.ts",
        reason: "writes to a folder that it has just created",
      },
      { path: "bench/addons/sim/thread.ts", reason: "writes new files only" },
      { path: "bench/fault-suite/", reason: "creates stores in order to damage them" },
      MEMORY_GROUP,
      DELEGATED_GROUP,
      PROCESS_CLUSTER,
      RESTORE,
      { path: "bench/addons/databases/", reason: "recreates its files whenever a server starts" },
    ],
  },
  {
    what: "the network",
    names: ["fetch", "WebSocket"],
    modules: ["net", "http", "https", "http2", "dgram", "tls", "dns", "dns/promises"],
    members: [],
    instead: "take a transport as a parameter",
    exemptions: [
      {
        path: "test/bench/cli/commands/cluster/operations.test.ts",
        reason: "reads the page of its cluster",
      },
      { path: "bench/faults/free-ports.ts", reason: "probes for free ports for new nodes" },
      {
        path: "bench/addons/databases/redis/local.ts",
        reason: "configures replication between its servers",
      },
      {
        path: "bench/addons/databases/etcd/local.ts",
        reason: "queries its servers for their leader",
      },
      {
        path: "bench/addons/databases/servers/server-control.ts",
        reason: "receives commands for local servers",
      },
      {
        path: "test/bench/addons/databases/etcd/local.test.ts",
        reason: "writes to the etcd servers",
      },
      { path: "bench/faults/", reason: "implements faulty links and misbehaving clients" },
      { path: "cluster/server/routes.ts", reason: "serves the pages of clusters and experiments" },
      CLUSTER_PAGE_SCRIPT,
      { path: "test/bench/live/", reason: "fetches the live page" },
      { path: "cluster/server/http.ts", reason: "serves the metrics and status page of a node" },
      { path: "cluster/server/readiness.ts", reason: "answers the readiness probes of a node" },
      { path: "test/bench/faults/", reason: "connects through the faulty links" },
      {
        path: "test/bench/cli/commands/cluster/cluster-up.test.ts",
        reason: "occupies ports that a cluster needs",
      },
      { path: "cluster/transport/grpc/access.ts", reason: "controls access to the port of a node" },
      { path: "cluster/transport/grpc/certificate-problems.ts", reason: "repeats a TLS handshake" },
      { path: "cluster/transport/grpc/dial.ts", reason: "creates the TLS context of a client" },
      { path: "cluster/transport/grpc/socket-stream.ts", reason: "carries frames on sockets" },
      { path: "test/cluster/server/", reason: "connects to nodes as a misbehaving client" },
      {
        path: "bench/addons/databases/etcd/etcd.ts",
        reason: "compares certificates with addresses",
      },
      {
        path: "test/bench/addons/databases/postgres/postgres.test.ts",
        reason: "trusts the certificate of its test server",
      },
      { path: "test/support/free-port.ts", reason: "reserves ports" },
      CLIENT_POOL,
      GUARD,
    ],
  },
  {
    what: "gRPC",
    names: [],
    modules: ["@grpc/grpc-js", "@grpc/proto-loader"],
    members: [],
    instead: "take a NodeNetwork (cluster/runtime.ts), or a client",
    exemptions: [
      { path: "cluster/transport/grpc/", reason: "implements the transport between processes" },
      { path: "cluster/server/", reason: "opens the gRPC transport of a node" },
      { path: "bench/targets/credentials.ts", reason: "creates the client's credentials" },
      {
        path: "bench/agents/",
        reason: "connects the benchmark runner to its agents (remote load generators)",
      },
      { path: "bench/addons/databases/etcd/etcd.ts", reason: "etcd's API uses gRPC" },
      SCRIPTS,
      TESTS,
    ],
  },
  {
    what: "a child process",
    names: [],
    modules: ["child_process", "cluster"],
    members: [],
    instead:
      "do the work in this process, or move it to the harness (engines/conformance/, bench/)",
    exemptions: [
      ...[
        TESTS,
        SCRIPTS,
        CONFORMANCE_PROCESS,
        ERROR_POSITION,
        PACKAGE_INFO,
        DB_BENCH,
        PROCESS_CLUSTER,
        RUNNING_NODES,
        SERVER_PROCESSES,
        GATE,
        GUARD,
      ],
      { path: "bench/addons/tools/command/", reason: "runs the benchmarks of other tools" },
      ...[FAULT_COMMANDS, SERVER_NETWORK, DRIVER_BUILDS, CLIENT_HOST],
      {
        path: "bench/fault-suite/recorded-cycles.ts",
        reason: "traces a writing process with strace",
      },
      {
        path: "bench/fault-suite/strace.ts",
        reason: "checks whether strace works on this machine",
      },
      {
        path: "bench/cli/commands/new/tarball.ts",
        reason: "runs npm to pack ringbench for a new project",
      },
      { path: "bench/agents/local-agents.ts", reason: "starts agents on this machine" },
      { path: "bench/system/process/run-process.ts", reason: "runs a program to its end" },
      {
        path: "bench/addons/databases/cassandra/programs.ts",
        reason: "runs Maven to download Cassandra",
      },
      RUNNER,
      RESTART,
      { path: "bench/system/worker/", reason: "runs engines in processes of their own" },
      {
        path: "bench/system/process/reaper.ts",
        reason: "only another process can clean up after kill -9",
      },
    ],
  },
  {
    what: "a worker thread",
    names: [],
    modules: ["worker_threads"],
    members: [],
    instead: "take the executor of background work as a parameter",
    exemptions: [
      { path: "engines/storage/garbage.ts", reason: "tells workers that the flags are frozen" },
      {
        path: "engines/lsm/compaction/background.ts",
        reason: "runs flushes and compactions off the thread that serves requests",
      },
      {
        path: "engines/lsm/compaction/worker-thread.ts",
        reason: "is the entry point of the LSM background thread",
      },
      { path: "engines/storage/process-limits.ts", reason: "workers keep fewer files open" },
      {
        path: "bench/run/worker/work-thread.ts",
        reason: "keeps the main thread responsive to Ctrl-C during long tasks",
      },
      { path: "bench/run/worker/thread-entry.ts", reason: "is the entry point of those threads" },
      {
        path: "bench/system/input/decompress.ts",
        reason: "needs a thread to decompress a stream synchronously",
      },
      {
        path: "bench/system/input/decompress-thread.ts",
        reason: "is the entry point of that thread",
      },
      { path: "engines/threads/", reason: "lets several threads use an engine" },
      {
        path: "engines/conformance/cases/thread.ts",
        reason: "tests an engine from another thread",
      },
      {
        path: "engines/conformance/cases/threads.ts",
        reason: "starts the conformance suite's worker thread",
      },
      { path: "bench/agents/generators.ts", reason: "sends the load from several threads" },
      {
        path: "bench/agents/generator-thread.ts",
        reason: "is the entry point of a load generator thread",
      },
      { path: "test/engines/threads/", reason: "tests engines from several threads" },
      GUARD,
      GUARD_TEST,
    ],
  },
  {
    what: "SQLite",
    names: [],
    modules: ["sqlite"],
    members: [],
    instead: "use the SQLite engine in engines/native/",
    exemptions: [
      { path: "engines/native/sqlite.ts", reason: "is the SQLite adapter" },
      { path: "test/engines/storage/lock-holder.ts", reason: "locks a folder as release 0.1 did" },
      {
        path: "bench/methods/gate/history/run-history.ts",
        reason: "stores the runs of many commits in one SQLite file",
      },
      {
        path: "test/bench/methods/gate/metrics.test.ts",
        reason: "reads a history as earlier releases do",
      },
      {
        path: "test/bench/cli/commands/gate/history-outputs.test.ts",
        reason: "gives a history the tables of earlier releases",
      },
      { path: "test/engines/native/", reason: "records the adapter's calls to SQLite" },
      GUARD,
      GUARD_TEST,
    ],
  },
  {
    what: "a module load that cannot be analysed statically",
    names: ["import()", "require", "process.getBuiltinModule"],
    modules: [],
    members: ["module.createRequire", "process.getBuiltinModule"],
    instead: "import the module by a literal path, so that the tidy rules can follow the import",
    exemptions: [
      { path: "engines/user-module.ts", reason: "loads user-supplied engines and stores" },
      { path: "bench/run/worker/thread-entry.ts", reason: "its caller names the module by a URL" },
      {
        path: "engines/native/package.ts",
        reason: "loads optional packages, or reports that they are missing",
      },
      { path: "engines/storage/codecs/lz4.ts", reason: "loads a package whose binary is optional" },
      { path: "bench/addons/trace/addon.ts", reason: "planning needs its models synchronously" },
      { path: "reports/page/page.ts", reason: "resolves the file of chart.js" },
      {
        path: "reports/addons/charts/draw-charts.ts",
        reason: "runs the page's script, compiled for browsers",
      },
      { path: "engines/storage/codecs/xxhash.ts", reason: "resolves the binary of xxhash-wasm" },
      { path: "scripts/cluster-report/checkout.ts", reason: "loads the client of another release" },
      {
        path: "test/engines/storage/mapped-tail.test.ts",
        reason: "uses node:ffi to test a full disk",
      },
      {
        path: "engines/storage/folder-lock.ts",
        reason: "loads the optional native file lock, or its SQLite fallback",
      },
      {
        path: "engines/storage/c-library.ts",
        reason: "its callers do without the C library if node:ffi is unavailable",
      },
    ],
  },
];

/**
 * Files that may have exports which only tests import: they either exist for tests, or contain a
 * component that is tested in isolation.
 */
export const TEST_ONLY_EXPORT_FILES: readonly Exemption[] = [
  { path: "docs/examples/", reason: "contains examples for engine authors, which tests run" },
  { path: "engines/power-loss/", reason: "models power loss for stores that bypass FileSystem" },
  {
    path: "bench/measure/costs/tree-model.ts",
    reason: "its formulas are tested against a published example",
  },
  { path: "cluster/repair/scrub.ts", reason: "a single round is tested without a node" },
  { path: "bench/cli/program.ts", reason: "tests run the command line in their own process" },
  {
    path: "cluster/repair/index/hash-trees.ts",
    reason: "the algebraic properties of hash sums are tested directly",
  },
  {
    path: "cluster/replication/coordinator.ts",
    reason: "multi-key reads are tested without a node",
  },
  {
    path: "cluster/versioning/found-values.ts",
    reason: "the fast decoder is compared with the full decoder",
  },
  { path: "cluster/replication/request-table.ts", reason: "tests the share of memory for nodes" },
  { path: "workloads/traces/parse-trace.ts", reason: "the readers are tested without files" },
  { path: "engines/hashlog/merger.ts", reason: "tests run merges of tombstones one at a time" },
  {
    path: "engines/hashlog/segments.ts",
    reason: "tests damage segment files, and need their names",
  },
  { path: "engines/lsm/lsm.ts", reason: "back-pressure is tested without a store" },
  { path: "engines/lsm/table/table-writer.ts", reason: "tables are written without a store" },
  { path: "engines/lsm/table/table.ts", reason: "the block cache is tested without tables" },
  {
    path: "engines/storage/hot/hot-records.ts",
    reason: "pages of hot values are tested without a store",
  },
  { path: "engines/native/leveldb.ts", reason: "group commit is tested with a fake binding" },
  {
    path: "engines/native/native-engine.ts",
    reason: "the handling of binding errors is tested without the bindings",
  },
  { path: "engines/native/rocksdb.ts", reason: "multi-key reads are tested with a fake binding" },
];
