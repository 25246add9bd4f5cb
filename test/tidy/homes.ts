// Where the outside world comes in: every use of the clock, of chance, of timers, files, network,
// processes and threads has a home, and a home has a reason. Keep it short: code that takes these
// things from outside can be run in virtual time and on a simulated disk.

import type { Ban, Home } from "./name-rules.ts";

const TESTS: Home = {
  path: "test/",
  reason: "tests work on real folders and real processes; what they test does not",
};
const CHILD: Home = {
  path: "engines/conformance/process.ts",
  reason: "kill -9 needs a process to kill, and a deadline should it hang",
};
const POSITION: Home = {
  path: "engines/error-position.ts",
  reason: "only a process that dies of a module says where it does not compile",
};
const DB_BENCH: Home = {
  path: "bench/db-bench/program.ts",
  reason: "runs the native db_bench and rivals beside the engines",
};
const COMMIT: Home = {
  path: "bench/system/package-info.ts",
  reason: "finds package.json, and asks git which commit was measured",
};
const PROCESSES: Home = {
  path: "bench/stores/process-cluster.ts",
  reason: "starts nodes as processes of this machine, in folders and at ports of their own",
};
const SERVERS: Home = {
  path: "bench/stores/served/server-processes.ts",
  reason: "starts the servers of other stores on this machine",
};
const NETWORK: Home = {
  path: "bench/faults/server-network.ts",
  reason: "makes a network for servers of other stores, which a fault can cut",
};
const COMMANDS: Home = {
  path: "bench/faults/command.ts",
  reason: "runs commands of the user as faults, and reads their errors",
};
const GATE: Home = {
  path: "bench/methods/gate/",
  reason: "checks versions out, and runs each in a process of its own",
};
const GUARD: Home = {
  path: "cluster/simulation/world/guard.ts",
  reason: "puts what is real out of reach while virtual time runs",
};
const GUARD_TEST: Home = {
  path: "test/cluster/simulation/world/guard.test.ts",
  reason: "reaches for it, to be refused",
};
const GUARD_TESTS: readonly Home[] = [
  GUARD_TEST,
  { path: "test/cluster/simulation/world/world.test.ts", reason: "reaches for it, to be refused" },
];
const RUNNER: Home = {
  path: "bench/run/",
  reason: "measures engines in processes of their own, with bounds and files of the real machine",
};
const LIMITS: Home = {
  path: "bench/system/memory-group.ts",
  reason: "configures control groups through their files",
};
const RESTART: Home = {
  path: "bench/cli/restart.ts",
  reason: "moves the command to a control group, or restarts it in one",
};
const MICRO_THREADS: Home = {
  path: "bench/micro/threads.ts",
  reason: "compares two threads with two processes",
};
const SCRIPTS: Home = { path: "scripts/", reason: "the build and the CI run on the real machine" };

export const BANS: readonly Ban[] = [
  {
    what: "a clock",
    names: [
      ...["Date.now", "Date()", "new Date()", "process.hrtime"],
      ...["performance.now", "performance.timeOrigin"],
    ],
    modules: ["perf_hooks"],
    members: ["process.hrtime"],
    instead: "take the clock from outside (engines/storage/machine.ts has the real one)",
    homes: [
      { path: "engines/storage/machine.ts", reason: "the one real clock" },
      GUARD,
      GUARD_TEST,
    ],
  },
  {
    what: "chance",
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
    instead: "take a seeded generator from outside (workloads/random.ts), so that runs repeat",
    homes: [
      { path: "cluster/server/certificates.ts", reason: "keys that nobody may guess" },
      {
        path: "bench/stores/served/local-postgres.ts",
        reason: "a password that nobody may guess",
      },
      GUARD_TEST,
    ],
  },
  {
    what: "a timer",
    names: ["setTimeout", "setInterval", "setImmediate"],
    modules: ["timers", "timers/promises"],
    members: ["util.setTimeout"],
    instead:
      "take timers from outside (bench/measure/timer.ts has the real ones); tests wait for events",
    homes: [
      { path: "bench/measure/timer.ts", reason: "the one real timer" },
      { path: "bench/system/reaper-main.ts", reason: "waits for killed processes to end" },
      {
        path: "engines/storage/machine.ts",
        reason: "lets others have a turn during long reads and jobs, which are synchronous",
      },
      CHILD,
      GUARD,
      ...GUARD_TESTS,
      {
        path: "test/bench/virtual-time.ts",
        reason: "a turn of the event loop lets microtasks end",
      },
    ],
  },
  {
    what: "the disk",
    names: [],
    modules: ["fs", "fs/promises"],
    members: [],
    instead: "take a FileSystem (engines/storage/filesystem.ts), so that it can be simulated",
    homes: [
      TESTS,
      SCRIPTS,
      {
        path: "engines/storage/machine.ts",
        reason: "the real FileSystem, and the lock, which belongs to a file that it opens",
      },
      { path: "engines/storage/mapped-tail.ts", reason: "a part of the real FileSystem" },
      { path: "engines/storage/process-limits.ts", reason: "reads the limits from /proc" },
      {
        path: "engines/storage/save-file.ts",
        reason: "keeps links, modes and owners, which a FileSystem does not know",
      },
      {
        path: "bench/fault-suite/",
        reason: "damages files that native engines open by themselves",
      },
      {
        path: "docs/examples/tiny-store.ts",
        reason: "has its records in files, as a store that ringbench asks has them elsewhere",
      },
      {
        path: "engines/conformance/say.ts",
        reason: "tells its parent, synchronously, how far it got",
      },
      { path: "bench/doctor/environment.ts", reason: "describes the machine" },
      { path: "bench/system/", reason: "reads the files that users name, and makes folders" },
      { path: "bench/methods/", reason: "checks and cleans the folders that a spec names" },
      { path: "bench/spec/", reason: "finds presets, and the modules that a spec names" },
      { path: "bench/live/live-page.ts", reason: "reads the page that it serves" },
      { path: "bench/plan/user-modules.ts", reason: "follows imports through links, as Node does" },
      { path: "bench/cli/", reason: "checks and writes the folders that a command line names" },
      GATE,
      PROCESSES,
      SERVERS,
      COMMANDS,
      {
        path: "bench/stores/served/server-folder.ts",
        reason: "makes the folders of those servers, and removes them",
      },
      {
        path: "bench/stores/served/server-control.ts",
        reason: "makes the folder that only who started them can reach",
      },
      {
        path: "bench/stores/served/local-postgres.ts",
        reason: "finds its programs, and gives its servers what they need in their folders",
      },
      {
        path: "bench/stores/served/local-cassandra.ts",
        reason: "writes the settings of its nodes",
      },
      { path: "bench/stores/served/cassandra-programs.ts", reason: "finds them, or gets them" },
      { path: "bench/stores/cluster-folder.ts", reason: "inspects the folder that the user names" },
      RUNNER,
      MICRO_THREADS,
      GUARD,
      { path: "reports/files/write.ts", reason: "puts reports on the disk" },
      { path: "reports/page/page.ts", reason: "reads chart.js out of its package" },
      { path: "reports/page/client-script.ts", reason: "reads the modules of a page's script" },
      { path: "bench/publish/site.ts", reason: "keeps the folder of a site" },
    ],
  },
  {
    what: "a way to lose a file when the disk is full",
    names: ["fs.writeFileSync", "fs.writeFile", "fs.createWriteStream", "fs.copyFileSync"],
    modules: [],
    members: ["fs.writeFileSync", "fs.writeFile", "fs.createWriteStream", "fs.copyFileSync"],
    instead: "use saveFile (engines/storage/save-file.ts), which keeps the old content",
    homes: [
      TESTS,
      SCRIPTS,
      { path: "engines/storage/save-file.ts", reason: "writes in place what has no other way" },
      {
        path: "bench/cli/commands/repair/cluster.ts",
        reason: "writes to a folder that it has just made",
      },
      { path: "bench/cli/commands/sim/thread.ts", reason: "writes new files only" },
      { path: "bench/fault-suite/", reason: "makes stores to damage" },
      LIMITS,
      RESTART,
      PROCESSES,
      { path: "bench/stores/served/", reason: "makes its files anew whenever a server starts" },
    ],
  },
  {
    what: "the network",
    names: ["fetch", "WebSocket"],
    modules: ["net", "http", "https", "http2", "dgram", "tls", "dns", "dns/promises"],
    members: [],
    instead: "take a transport from outside",
    homes: [
      { path: "bench/faults/free-ports.ts", reason: "tries where those processes may listen" },
      { path: "bench/stores/served/local-redis.ts", reason: "tells its servers whom to follow" },
      { path: "bench/stores/served/local-etcd.ts", reason: "asks its servers who leads" },
      { path: "bench/stores/served/server-control.ts", reason: "takes commands for servers" },
      { path: "test/bench/stores/served/local-etcd.test.ts", reason: "writes to them" },
      { path: "bench/faults/", reason: "links with faults, and clients that do not behave" },
      { path: "bench/live/live-page.ts", reason: "shows an experiment to a browser" },
      { path: "test/bench/live/", reason: "reads that page" },
      { path: "cluster/server/http.ts", reason: "metrics and the status page of a node" },
      { path: "test/bench/faults/", reason: "connects through that wire" },
      {
        path: "test/bench/cli/commands/cluster/cluster-up.test.ts",
        reason: "takes ports that a cluster wants",
      },
      { path: "cluster/transport/grpc/access.ts", reason: "who may connect to a node" },
      { path: "test/cluster/server/", reason: "connects to nodes, and does not behave" },
      { path: "bench/stores/served/etcd.ts", reason: "compares certificates with addresses" },
      { path: "test/bench/stores/served/postgres.test.ts", reason: "trusts its own server" },
      { path: "test/support/free-port.ts", reason: "finds a port that nobody listens at" },
      GUARD,
    ],
  },
  {
    what: "gRPC",
    names: [],
    modules: ["@grpc/grpc-js", "@grpc/proto-loader"],
    members: [],
    instead: "take a NodeNetwork (cluster/runtime.ts), or a client",
    homes: [
      { path: "cluster/transport/grpc/", reason: "the transport between processes" },
      { path: "cluster/server/", reason: "opens it for a node" },
      { path: "bench/cli/flags/cluster-connection.ts", reason: "says who asks" },
      { path: "bench/agents/", reason: "between a runner and its agents" },
      { path: "bench/stores/served/etcd.ts", reason: "etcd speaks it" },
      SCRIPTS,
      TESTS,
    ],
  },
  {
    what: "a child process",
    names: [],
    modules: ["child_process", "cluster"],
    members: [],
    instead: "do it in this process, or in the harness (engines/conformance/, bench/)",
    homes: [
      ...[TESTS, SCRIPTS, CHILD, POSITION, COMMIT, DB_BENCH, PROCESSES, SERVERS, GATE, GUARD],
      ...[COMMANDS, NETWORK, MICRO_THREADS],
      {
        path: "bench/fault-suite/recorded-cycles.ts",
        reason: "has strace watch a process that writes",
      },
      { path: "bench/fault-suite/strace.ts", reason: "finds out whether strace works here" },
      {
        path: "bench/cli/commands/new/tarball.ts",
        reason: "lets npm pack ringbench for a new project",
      },
      { path: "bench/agents/local-agents.ts", reason: "starts agents on this machine" },
      { path: "bench/stores/served/cassandra-programs.ts", reason: "lets Maven download them" },
      RUNNER,
      RESTART,
      { path: "bench/system/reaper.ts", reason: "only another process can clean up after kill -9" },
    ],
  },
  {
    what: "a thread",
    names: [],
    modules: ["worker_threads"],
    members: [],
    instead: "take background work from outside",
    homes: [
      {
        path: "engines/lsm/background.ts",
        reason: "flush and compaction off the thread that serves",
      },
      { path: "engines/lsm/worker-thread.ts", reason: "the other end of it" },
      { path: "engines/storage/process-limits.ts", reason: "workers keep fewer files open" },
      { path: "bench/run/worker/work-thread.ts", reason: "hears Ctrl-C while long work goes on" },
      { path: "engines/threads/", reason: "lets several threads use an engine" },
      { path: "engines/conformance/thread.ts", reason: "tests an engine from another thread" },
      { path: "engines/conformance/threads.ts", reason: "starts that thread" },
      { path: "bench/agents/generators.ts", reason: "sends the load from several threads" },
      { path: "bench/agents/generator-thread.ts", reason: "one of them" },
      MICRO_THREADS,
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
    instead: "go through the engine in engines/native/",
    homes: [
      { path: "engines/native/sqlite.ts", reason: "the adapter" },
      { path: "test/engines/storage/lock-holder.ts", reason: "locks a folder as release 0.1 did" },
      {
        path: "bench/methods/gate/run-history.ts",
        reason: "the runs of many commits, in one file",
      },
      {
        path: "test/bench/methods/gate/metrics.test.ts",
        reason: "reads a history as earlier releases do",
      },
      { path: "test/engines/native/", reason: "hears what the adapter asks of it" },
      GUARD,
      GUARD_TEST,
    ],
  },
  {
    what: "a way to load modules that cannot be seen",
    names: ["import()", "require", "process.getBuiltinModule"],
    modules: [],
    members: ["module.createRequire", "process.getBuiltinModule"],
    instead: "import it by a literal path, so that these rules can follow",
    homes: [
      { path: "engines/user-module.ts", reason: "loads engines and stores of the user's own" },
      {
        path: "docs/examples/c-engine.ts",
        reason: "says what to do where node:ffi is absent",
      },
      {
        path: "engines/native/package.ts",
        reason: "loads optional packages, or says they are absent",
      },
      { path: "reports/page/page.ts", reason: "resolves the file of chart.js" },
      {
        path: "reports/files/draw-charts.ts",
        reason: "runs the page's script, compiled for browsers",
      },
      { path: "engines/storage/xxhash.ts", reason: "resolves the binary of xxhash-wasm" },
      {
        path: "test/engines/storage/mapped-tail.test.ts",
        reason: "lets node:ffi meet a full disk",
      },
      {
        path: "engines/storage/machine.ts",
        reason: "does without a lock that some machines lack, and says which Node has SQLite",
      },
      {
        path: "engines/storage/mapped-tail.ts",
        reason: "does without node:ffi where it is absent",
      },
    ],
  },
];

/** Files whose tool demands a default export. */
export const DEFAULT_EXPORT_HOMES = ["vitest.config.ts"];

/**
 * Files of which tests may import what no other file does: those made for tests, and those with a
 * part that is tested by itself.
 */
export const FOR_TESTS: readonly Home[] = [
  { path: "docs/examples/", reason: "examples for the authors of engines, run by tests" },
  { path: "engines/power-loss/", reason: "what power may take from stores that bypass FileSystem" },
  { path: "bench/measure/tree-model.ts", reason: "its formulas have a published example" },
  { path: "bench/cli/program.ts", reason: "tests run the command line in their own process" },
  { path: "cluster/repair/hash-trees.ts", reason: "the sums of hashes are tested by their laws" },
  {
    path: "cluster/replication/coordinator.ts",
    reason: "reads of many keys are tested without a node",
  },
  {
    path: "cluster/versioning/found-values.ts",
    reason: "the quick reading is compared with the full one",
  },
  { path: "engines/hashlog/merger.ts", reason: "merges of tombstones are run one by one" },
  { path: "engines/hashlog/segments.ts", reason: "files of segments are damaged by name" },
  { path: "engines/lsm/lsm.ts", reason: "back-pressure is tested without a store" },
  { path: "engines/lsm/table-writer.ts", reason: "tables are written without a store" },
  { path: "engines/lsm/table.ts", reason: "the cache of blocks is tested without tables" },
  {
    path: "engines/memory/hot-records.ts",
    reason: "pages of hot values are tested without a store",
  },
  { path: "engines/native/leveldb.ts", reason: "commits are grouped over a fake binding" },
  { path: "engines/native/native-engine.ts", reason: "errors of bindings are read without them" },
  { path: "engines/native/rocksdb.ts", reason: "reads of many keys use a fake binding" },
];
