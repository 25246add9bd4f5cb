// Tests that load from several machines forms a single run: every operation is executed exactly
// once, and lost agents are reported. An agent is a process that generates load on behalf of the
// runner, the process that coordinates the benchmark.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Agent } from "../../../bench/agents/agent.ts";
import { Agents } from "../../../bench/agents/agents.ts";
import type { ClusterDestination } from "../../../bench/agents/protocol.ts";
import { DEFAULT_CENTRE } from "../../../bench/measure/loops/centres.ts";
import type { Progress } from "../../../bench/measure/progress.ts";
import type { SharedWorkload } from "../../../bench/measure/shared-workload.ts";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import { Exit } from "../../../bench/system/usage.ts";
import { readClientCredentials, readTlsIdentity } from "../../../bench/targets/credentials.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { decodeBase64 } from "../../../reports/hdr/codec.ts";
import { resultSchema } from "../../../reports/model/result.ts";
import { clusterUp, stopAllClusters } from "../../support/cluster.ts";
import { reservePort } from "../../support/free-port.ts";
import { type CliOutcome, cli } from "../cli/run-cli.ts";

let dir: string;
let node: string;
const agents: Agent[] = [];

const startAgent = async (
  overrides: Partial<Parameters<typeof Agent.start>[0]> = {},
): Promise<Agent> => {
  const listen = `127.0.0.1:${await reservePort()}`;
  const agent = await Agent.start({ listen, credentials: {}, ...overrides });
  agents.push(agent);
  return agent;
};

beforeAll(async () => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-agents-"));
  node = (await clusterUp(path.join(dir, "cluster"), "--nodes", "1")).nodes[0]!.address;
});

afterAll(async () => {
  for (const agent of agents) agent.close();
  await stopAllClusters();
  fs.rmSync(dir, { recursive: true, force: true });
});

test("two agents share the load of an experiment, and run every operation once", async () => {
  const file = path.join(dir, "two.yaml");
  const workload = "{name: workloadd, records: 500, operations: 3001, warmup: 100, value: 100}";
  const settings = ["target: remote", `addresses: ["${node}"]`, `workload: ${workload}`];
  fs.writeFileSync(file, [...settings, "load: {clients: 5}"].join("\n"));
  const a = await startAgent();
  const b = await startAgent();
  const addresses = [a.address, b.address];
  const out = ["--out", path.join(dir, "out"), "--json"];
  const outcome = await cli("run", file, "--agents", addresses.join(","), ...out);
  expect(outcome).toMatchObject({ exit: Exit.ok });
  const [row] = resultSchema.parse(JSON.parse(outcome.out)).rows;
  expect(row).toMatchObject({ operations: 3001, errors: 0, cores: 2, partial: false });
  expect(row!.generators!.map(({ agent }) => agent)).toEqual(addresses);
  const counted = row!.perOperation.map((each) => decodeBase64(each.serviceHistogram!).totalCount);
  expect(counted.reduce((sum, each) => sum + each, 0)).toBe(3001);
});

describe("a run that checks its reads and writes, then one with agents and one with cores", () => {
  const mix = "{readproportion: 0.4, updateproportion: 0.4, insertproportion: 0.2}";
  const sizes = "records: 50, operations: 1000, warmup: 0, value: 100";
  const workload = `{name: workloada, ${sizes}, properties: ${mix}}`;
  const outcomes = new Map<string, CliOutcome>();

  beforeAll(async () => {
    const { address } = await startAgent();
    const settings = ["target: remote", `addresses: ["${node}"]`, `workload: ${workload}`];
    const run = async (name: string, load: string, ...args: string[]) => {
      const file = path.join(dir, `${name}.yaml`);
      const lines = [...settings, `load: ${load}`, "claims: [lostWrites = 0]"];
      fs.writeFileSync(file, lines.join("\n"));
      outcomes.set(name, await cli("run", file, "--out", path.join(dir, name), ...args));
    };
    await run("checked", "{clients: 4}");
    await run("by-agent", "{clients: 4}", "--agents", address);
    await run("by-cores", "{clients: 4, cores: 2}");
  });

  test("agents and extra cores can read records left by a run that counted stale reads", () => {
    for (const name of ["by-agent", "by-cores"]) {
      const text = fs.readFileSync(path.join(dir, name, "result.json"), "utf8");
      const [row] = resultSchema.parse(JSON.parse(text)).rows;
      expect(row, name).toMatchObject({ operations: 1000, errors: 0, partial: false });
    }
  });

  test("a run with agents or cores says in each output that no writes were checked", async () => {
    const inspect = async (name: string) => {
      const { exit, out } = outcomes.get(name)!;
      const files = ["result.json", "rows.csv", "medians.csv", "report.html"].map((each) =>
        path.join(dir, name, each),
      );
      const texts = [out, ...files.map((file) => fs.readFileSync(file, "utf8"))];
      const gate = await cli(
        "gate",
        "compare",
        files[0]!,
        files[0]!,
        "--metrics",
        "lostWrites = 0",
      );
      const note = "lost writes and stale reads were not checked";
      return { exit, gate: gate.exit, hasNote: texts.map((text) => text.includes(note)) };
    };
    const checked = { exit: Exit.ok, gate: Exit.ok, hasNote: Array(5).fill(false) };
    const unchecked = {
      exit: Exit.inconclusive,
      gate: Exit.inconclusive,
      hasNote: Array(5).fill(true),
    };
    expect(await inspect("checked")).toEqual(checked);
    expect(await inspect("by-agent")).toEqual(unchecked);
    expect(await inspect("by-cores")).toEqual(unchecked);
  });
});

test("a claim that names an engine of a running cluster is undecided, not refused", async () => {
  const file = path.join(dir, "named.yaml");
  const workload = "workload: {name: workloadc, records: 20, operations: 50}";
  const settings = ["target: remote", `addresses: ["${node}"]`, workload];
  fs.writeFileSync(file, [...settings, "claims: [lsm errors = 0]"].join("\n"));
  const { exit, out } = await cli("run", file, "--out", path.join(dir, "named"));
  expect(out).toContain("a running cluster has its own engines");
  expect(exit).toBe(Exit.inconclusive);
});

/** `offer` is the load model: a closed loop, with pauses because the tests only wait for events. */
const RUN_OPTIONS = {
  clients: 4,
  warmupOperations: 0,
  latency: true,
  notFoundFails: false,
  phase: "run",
  offer: { kind: "closed", thinkMs: 10 },
  clock: systemClock,
  timer: systemTimer,
} as const;

function createLoad(options: { readonly seconds: number; readonly signal: AbortSignal }) {
  const { seconds, signal } = options;
  const sizes = { records: 100, operations: 0, valueBytes: 100, seed: 1, clients: 4 };
  const shared: SharedWorkload = { name: "workloadc", options: sizes };
  const onePerCentre = { [DEFAULT_CENTRE]: 1 };
  const cluster: ClusterDestination["cluster"] = {
    nodes: onePerCentre,
    replicas: onePerCentre,
    conflicts: "dvv",
    sloppy: false,
    wanMs: 0,
    read: { count: 1 },
    write: { count: 1 },
    fanOut: "all",
    repair: "off",
  };
  // Each agent connects to the cluster and creates the workload itself.
  const placeholders = { engine: undefined, workload: undefined } as never;
  return {
    options: {
      ...(placeholders as object),
      ...RUN_OPTIONS,
      operations: 0,
      maxSeconds: seconds,
      signal,
    },
    shared,
    destination: { addresses: [node], cluster },
  } as const;
}

test("a run and its faults begin only when all agents are ready", async () => {
  const agentPool = await Agents.connect([
    (await startAgent()).address,
    (await startAgent()).address,
  ]);
  const end = new AbortController();
  const { options, shared, destination } = createLoad({ seconds: 60, signal: end.signal });
  const events: string[] = [];
  const watched = {
    ...options,
    onBegin: () => void events.push("begin"),
    onProgress: () => {
      events.push("progress");
      end.abort();
    },
  };
  const unreachable = { ...destination, addresses: [`127.0.0.1:${await reservePort()}`] };
  await expect(agentPool.run(watched as never, shared, unreachable)).rejects.toThrow();
  expect(events).toEqual([]);
  await agentPool.run(watched as never, shared, destination);
  agentPool.close();
  expect(events.slice(0, 2)).toEqual(["begin", "progress"]);
  expect(events.filter((each) => each === "begin")).toHaveLength(1);
});

test("an agent that is lost during a run is named, and makes the run partial", async () => {
  const surviving = await startAgent();
  const lost = await startAgent();
  const agentPool = await Agents.connect([surviving.address, lost.address]);
  const end = new AbortController();
  const { options, shared, destination } = createLoad({ seconds: 60, signal: end.signal });
  let isClosed = false;
  const onProgress = ({ more: statusText = "" }: Progress) => {
    if (!isClosed) lost.close();
    isClosed = true;
    if (statusText.includes(`lost agents: ${lost.address}`)) end.abort();
  };
  const measured = await agentPool.run({ ...options, onProgress } as never, shared, destination);
  agentPool.close();
  expect(measured.partial).toBe(true);
  expect(measured.generators!.map(({ agent }) => agent)).toEqual([surviving.address]);
  expect(measured.lostAgents).toEqual([lost.address]);
  expect(measured.notes.join()).toContain(`agent ${lost.address}`);
  expect(measured.notes.join()).toContain("excluded from the results");
});

test("rejects other versions, busy agents, used ports and public use without TLS", async () => {
  const old = await startAgent({ version: "0.0.1" });
  await expect(Agents.connect([old.address])).rejects.toThrow("runs ringbench 0.0.1");
  const one = await startAgent();
  const firstRunner = await Agents.connect([one.address]);
  await expect(Agents.connect([one.address])).rejects.toThrow("another runner");
  firstRunner.close();
  await expect(startAgent({ listen: one.address })).rejects.toThrow("cannot listen on");
  await expect(startAgent({ listen: "0.0.0.0:0" })).rejects.toThrow("--tls");
});

test("an agent refuses to open a file that a runner names", async () => {
  const { address } = await startAgent();
  const runner = await Agents.connect([address]);
  const { options, destination } = createLoad({ seconds: 1, signal: new AbortController().signal });
  const sizes = { records: 1, operations: 0, valueBytes: 1, seed: 1, clients: 1 };
  const file = path.join(dir, "private.csv");
  fs.writeFileSync(file, "get,a,5\n");
  const trace: SharedWorkload = { name: "trace", options: sizes, trace: file };
  await expect(runner.run(options as never, trace, destination)).rejects.toThrow(
    "invalid load description",
  );
  runner.close();
});

test("a fault command runs once, on the runner's machine, and agents reject it", async () => {
  const output = path.join(dir, "marker");
  const script = path.join(dir, "mark.mjs");
  fs.writeFileSync(
    script,
    `import fs from "node:fs";\nfs.appendFileSync(${JSON.stringify(output)}, "x");`,
  );
  const file = path.join(dir, "faults.yaml");
  const command = `{kind: command, run: [${process.execPath}, ${script}], at: 1ms}`;
  const workload = "{name: workloada, records: 50, operations: 500, value: 100}";
  const settings = ["target: remote", `addresses: ["${node}"]`, `workload: ${workload}`];
  fs.writeFileSync(file, [...settings, "load: {clients: 4}", `faults: [${command}]`].join("\n"));
  const agents = [await startAgent(), await startAgent()].map(({ address }) => address);
  const args = ["--agents", agents.join(","), "--out", path.join(dir, "faults")];
  const outcome = await cli("run", file, ...args, "--allow-commands");
  expect(outcome).toMatchObject({ exit: Exit.ok });
  expect(fs.readFileSync(output, "utf8")).toBe("x");

  const runner = await Agents.connect(agents.slice(0, 1));
  const { options, shared, destination } = createLoad({
    seconds: 1,
    signal: new AbortController().signal,
  });
  // `of` lists the affected nodes; a command has none.
  const faults = [{ kind: "command", atMs: 0, of: [], run: [process.execPath, script] }];
  const withFaults = { ...destination, faults };
  await expect(runner.run(options as never, shared, withFaults)).rejects.toThrow(
    "invalid load description",
  );
  runner.close();
  expect(fs.readFileSync(output, "utf8")).toBe("x");
});

test("with TLS, an agent serves only clients with a certificate from its CA", async () => {
  const certs = path.join(dir, "certs");
  await cli("certs", "node", "a1", "--hosts", "127.0.0.1", "--dir", certs);
  await cli("certs", "client", "bob", "--dir", certs);
  const listTlsFiles = (name: string) =>
    ["ca.pem", `${name}.pem`, `${name}-key.pem`].map((file) => path.join(certs, file)).join(",");
  const { address } = await startAgent({ identity: readTlsIdentity(listTlsFiles("a1")) });
  await expect(Agents.connect([address])).rejects.toThrow(address);
  await cli("certs", "client", "bob", "--dir", `${certs}2`);
  const foreign = readClientCredentials({
    tls: listTlsFiles("bob").replaceAll(certs, `${certs}2`),
  });
  await expect(Agents.connect([address], foreign)).rejects.toThrow("of another authority");
  const runner = await Agents.connect(
    [address],
    readClientCredentials({ tls: listTlsFiles("bob") }),
  );
  runner.close();
});
