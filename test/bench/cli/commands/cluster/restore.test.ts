// Takes snapshots of real nodes, and restores them with the commands of docs/cluster/restore.md.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { findNodePid } from "../../../../../bench/stores/cluster/process-cluster.ts";
import { AdminClient } from "../../../../../cluster/transport/grpc/admin-client.ts";
import { wallClockMs } from "../../../../../engines/storage/machine.ts";
import { clusterDown, clusterUp, stopAllClusters } from "../../../../support/cluster.ts";
import { selectCases } from "../../../../support/nightly.ts";
import { cli } from "../../run-cli.ts";
import { POLLING, paste } from "./operator.ts";

/** Runs the tests of one cluster in their order. */
function useCluster(...flags: string[]) {
  const dir = path.join(os.tmpdir(), `ringbench-restore-${process.pid}-${flags.join("")}`);
  beforeAll(async () => expect((await clusterUp(dir, ...flags)).exit).toBeUndefined());
  afterAll(async () => {
    await stopAllClusters();
    fs.rmSync(dir, { recursive: true, force: true });
  });
  const run = (...args: string[]) => cli(...args, "--dir", dir);
  const succeed = async (...args: string[]) => {
    const outcome = await run(...args);
    expect(outcome, outcome.err).toMatchObject({ exit: 0 });
    return outcome;
  };
  const readAll = (...level: string[]) => {
    const keys = ["kept", "changed", "deleted", "added"];
    return Promise.all(keys.map(async (key) => (await run("get", key, ...level)).out.trim()));
  };
  const stop = async (id: string) => {
    process.kill(findNodePid(dir, id)!);
    await expect.poll(() => findNodePid(dir, id), POLLING).toBeUndefined();
  };
  const takeSnapshot = async () => {
    for (const key of ["kept", "changed", "deleted"]) await succeed("put", key, "old");
    await succeed("cluster", "snapshot", "monday");
    for (const key of ["changed", "added"]) await succeed("put", key, "new");
    await succeed("delete", "deleted");
  };
  return { dir, run, succeed, readAll, stop, takeSnapshot };
}

const LATEST = ["old", "new", "", "new"];
const AT_SNAPSHOT = ["old", "old", "old", ""];

describe.each([
  { conflicts: "dvv", level: ["--consistency", "ALL"] },
  { conflicts: "linearizable", level: [] },
])("with $conflicts", ({ conflicts, level }) => {
  const flags = ["--conflicts", conflicts, "--durability", "group", "--engine", "lsm"];
  const { dir, run, succeed, readAll, stop, takeSnapshot } = useCluster(...flags);

  test("a restored node has the latest values", async () => {
    await takeSnapshot();
    const refused = await run("cluster", "restore", "monday", "--node", "n2");
    expect(refused.err).toContain("n2 is running: stop it with `kill");
    await stop("n2");
    const restored = await succeed("cluster", "restore", "monday", "--node", "n2");
    await stop("n3");
    const early = await run("cluster", "restore", "monday", "--node", "n3");
    expect(early).toMatchObject({ exit: 64, err: expect.stringContaining("n2 does not respond") });
    expect(fs.readdirSync(path.join(dir, "n3", "data", "keyspaces"))).toEqual(["data"]);
    expect((await paste(restored, "start")).err).toContain("n2 has gone back in time");
    // Without n3, the rebuild cannot end.
    const config = ["--config", path.join(dir, "n3", "node.yaml")];
    const { err } = await cli("cluster", "restore", "monday", ...config);
    expect(err).toMatch(/may lose acknowledged writes, because n2 is still catching up.*--force/);
    const partial = await run("cluster", "snapshot", "early");
    expect(partial).toMatchObject({ exit: 2, out: expect.stringMatching(/partial: .* n2 was /) });
    await succeed("cluster", "start", "n3");
    await succeed("cluster", "status", "--wait");
    expect(await readAll(...level)).toEqual(LATEST);
    await succeed("put", "kept", "old", ...level);
  });

  test("a restored cluster has the values of the snapshot, despite its hints", async () => {
    await stop("n3");
    await succeed("put", "added", "hinted");
    expect((await run("cluster", "restore", "monday")).err).toContain("cluster down");
    await clusterDown(dir);
    const { out } = await succeed("cluster", "restore", "monday");
    const [, setAside] = /^n1: restored monday of \S+Z; no longer uses (\S+),/.exec(out)!;
    expect(fs.readdirSync(setAside!)).toEqual(expect.arrayContaining(["OUTDATED", "data"]));
    await clusterUp(dir);
    expect(await readAll(...level)).toEqual(AT_SNAPSHOT);
    const status = JSON.parse((await succeed("cluster", "status", "--json")).out);
    expect(status).toMatchObject({ pendingHints: 0, rolledBack: [] });
    await succeed("put", "added", "again", ...level);
    expect((await succeed("get", "added", ...level)).out).toBe("again\n");
  });
});

describe("an operator on several machines", () => {
  const flags = ["--conflicts", "linearizable", "--durability", "group"];
  const { dir, run, succeed, readAll, stop, takeSnapshot } = useCluster(...flags);
  const NODES = ["n1", "n2", "n3"];
  const restore = async (ids: readonly string[], ...all: string[]) => {
    await clusterDown(dir);
    for (const id of ids) {
      vi.stubEnv("RINGBENCH_NODE_DIR", path.join(dir, id, "data"));
      const config = ["--config", path.join(dir, id, "node.yaml")];
      const outcome = await cli("cluster", "restore", "monday", ...config, ...all);
      vi.unstubAllEnvs();
      expect(outcome, outcome.err).toMatchObject({ exit: 0 });
    }
    return clusterUp(dir);
  };
  const pollStatus = () => expect.poll(async () => (await run("cluster", "status")).out, POLLING);

  test("is told about a node that the restore has missed, which undoes nothing", async () => {
    await takeSnapshot();
    const { nodes } = await restore(["n1", "n2"], "--all");
    await pollStatus().toContain("DEGRADED, 3 of 3 nodes up, n3 was not restored");
    const waited = await run("cluster", "status", "--wait", "0s");
    expect(waited.err).toMatch(/CLUSTER_TIMEOUT: .* but n3 was not/);
    expect((await cli("get", "changed", "--cluster", nodes[0]!.address)).out).toBe("old\n");
    await stop("n3");
    await succeed("cluster", "restore", "monday", "--all", "--node", "n3");
    await succeed("cluster", "start", "n3");
    await pollStatus().not.toContain("DEGRADED");
    expect(await readAll()).toEqual(AT_SNAPSHOT);
  });

  test("is told about a missing --all", async () => {
    await clusterDown(dir);
    const refused = await run("cluster", "restore", "monday", "--node", "n1");
    expect(refused).toMatchObject({ exit: 64, err: expect.stringContaining("add --all") });
    await restore(NODES, "--force");
    await pollStatus().toContain('DEGRADED, 3 of 3 nodes up, keyspace "data" has lost its votes');
    const { nodes } = await restore(NODES, "--all");
    expect(await readAll()).toEqual(AT_SNAPSHOT);
    const { out } = await cli("cluster", "snapshot", "tuesday", "--cluster", nodes[0]!.address);
    expect(out.match(/wrote snapshots/g)).toHaveLength(3);
  });

  test("gets a rollback from a copy of a restored folder that had not been opened", async () => {
    const data = path.join(dir, "n2", "data");
    const copy = path.join(dir, "n2", "copy");
    await clusterDown(dir);
    await succeed("cluster", "restore", "monday");
    fs.cpSync(data, copy, { recursive: true });
    await clusterUp(dir);
    await succeed("put", "changed", "new");
    await clusterDown(dir);
    fs.rmSync(data, { recursive: true });
    fs.renameSync(copy, data);
    const { nodes } = await clusterUp(dir);
    await succeed("cluster", "status", "--wait");
    const { out } = await cli("cluster", "status", "--json", "--cluster", nodes[1]!.address);
    expect(JSON.parse(out)).toMatchObject({ rolledBack: ["data"], lackingVotes: [] });
  });

  test("cannot add a skipped node to a snapshot later", async () => {
    await stop("n3");
    expect(await run("cluster", "snapshot", "friday")).toMatchObject({ exit: 2 });
    await succeed("cluster", "start", "n3");
    const { err } = await run("cluster", "snapshot", "friday");
    expect(err).toContain("there is already a snapshot friday on n1, n2");
    expect(fs.existsSync(path.join(dir, "n3", "data", "snapshots", "friday"))).toBe(false);
    await pollStatus().toContain("snapshots: friday (partial: it lacks n3), monday, tuesday\n");
  });

  test("is warned of snapshots that were taken node by node, and may restore them", async () => {
    const { members } = JSON.parse((await succeed("cluster", "status", "--wait", "--json")).out);
    for (const { address } of members) {
      const admin = new AdminClient(address, wallClockMs);
      await admin.snapshot("singles").finally(() => admin.close());
    }
    await pollStatus().toContain("singles (partial: its parts may be from different times)");
    await clusterDown(dir);
    expect((await succeed("cluster", "restore", "singles")).err).toContain("may return");
    expect((await succeed("cluster", "restore", "tuesday")).err).not.toContain("partial");
  });

  test("cannot mix two rounds, and gets the data back by moving one away", async () => {
    const part = (name: string) => path.join(dir, "n3", "data", "snapshots", name);
    fs.renameSync(part("monday"), part("friday"));
    const { exit, err } = await run("cluster", "restore", "friday");
    expect([exit, err]).toEqual([
      64,
      expect.stringMatching(/CLUSTER_SETTINGS.*different commands/),
    ]);
    fs.rmSync(part("friday"), { recursive: true });
    expect((await succeed("cluster", "restore", "friday")).err).toContain("it lacks n3");
    await clusterUp(dir);
    await succeed("cluster", "status", "--wait");
    expect(await readAll()).toEqual(["old", "new", "old", ""]);
  });
});

describe("a cluster whose ring has changed", () => {
  const { dir, succeed, readAll, takeSnapshot } = useCluster();

  test("is restored from nothing but its snapshots, and can change its ring again", async () => {
    await succeed("cluster", "add");
    await succeed("cluster", "status", "--wait");
    await takeSnapshot();
    await clusterDown(dir);
    for (const id of ["n1", "n2", "n3", "n4"]) {
      const data = path.join(dir, id, "data");
      for (const name of fs.readdirSync(data).filter((each) => each !== "snapshots")) {
        fs.rmSync(path.join(data, name), { recursive: true });
      }
    }
    await succeed("cluster", "restore", "monday");
    expect((await clusterUp(dir)).nodes).toHaveLength(4);
    await succeed("cluster", "leave", "n1");
    expect(await readAll()).toEqual(AT_SNAPSHOT);
  });

  test("comes back as a new cluster, by the advice of each refusal", async () => {
    await succeed("cluster", "snapshot", "tuesday");
    await clusterDown(dir);
    const createCluster = async (nodes: number, ...flags: string[]) => {
      const other = path.join(dir, `new${nodes}`);
      await clusterUp(other, "--nodes", String(nodes), ...flags);
      await clusterDown(other);
      for (let i = 2; i <= Math.min(nodes, 4); i++) {
        const snapshot = path.join(`n${i}`, "data", "snapshots", "tuesday");
        fs.cpSync(path.join(dir, snapshot), path.join(other, snapshot), { recursive: true });
      }
      return other;
    };
    const restore = ["cluster", "restore", "tuesday", "--dir"];
    const small = await createCluster(3);
    expect((await cli(...restore, small)).err).toMatch(/is of cluster.* with --new-cluster/);
    const advice = /at least n2, n3, n4 \(--nodes 4\), and engine memory, and keyspace data/;
    expect((await cli(...restore, small, "--new-cluster")).err).toMatch(advice);
    const hashlog = await createCluster(5, "--engine", "hashlog");
    expect((await cli(...restore, hashlog, "--new-cluster")).err).toContain("hashlog, not memory");
    const other = await createCluster(4);
    expect(await cli(...restore, other, "--new-cluster")).toMatchObject({ exit: 0 });
    expect((await clusterUp(other)).nodes.map(({ id }) => id)).toEqual(["n2", "n3", "n4"]);
    expect(await cli("cluster", "add", "--dir", other)).toMatchObject({ exit: 0 });
    const { out } = await cli("scan", "--dir", other, "--consistency", "ALL");
    expect(out).toBe("changed\told\ndeleted\told\nkept\told\n");
  });
});

describe.each(selectCases(["hashlog", "memory", "lmdb", "sqlite"], ["hashlog", "memory"]))(
  "one node on %s",
  (engine) => {
    const { dir, succeed, readAll, takeSnapshot } = useCluster("--nodes", "1", "--engine", engine);

    test("returns to its snapshot", async () => {
      await takeSnapshot();
      await clusterDown(dir);
      await succeed("cluster", "restore", "monday", "--node", "n1");
      await clusterUp(dir);
      expect(await readAll()).toEqual(AT_SNAPSHOT);
    });
  },
);

describe("a stopped node", () => {
  const { dir, run, succeed, readAll, takeSnapshot } = useCluster("--nodes", "1");
  const data = path.join(dir, "n1", "data");
  const manifest = path.join(data, "snapshots", "monday", "~SNAPSHOT");
  const listStores = () => fs.readdirSync(path.join(data, "keyspaces"));

  beforeAll(async () => {
    await takeSnapshot();
    expect((await run("cluster", "status")).out).toContain("snapshots: monday\n");
    await clusterDown(dir);
  });

  test.each([
    [{ ringHash: 1, ringVersion: 7 }, "it is of another ring: it has version 7"],
    [{ ringHash: null }, "taken while the ring was changing"],
    [{ cluster: "other" }, "it is of cluster other"],
    [{ node: "n2" }, "it is of node n2"],
    [{ isComplete: false }, "it was interrupted"],
    [{ format: 2 }, "from a later release"],
    [{ sizes: { "data/1.log": 9 } }, "data/1.log had 9 bytes, but is missing"],
  ])("refuses a snapshot with %j", async (fields, message) => {
    const text = fs.readFileSync(manifest, "utf8");
    fs.writeFileSync(manifest, JSON.stringify({ ...JSON.parse(text), ...fields }));
    const outcome = await run("cluster", "restore", "monday");
    fs.writeFileSync(manifest, text);
    expect(outcome).toMatchObject({ exit: 64, err: expect.stringContaining(message) });
    expect(listStores()).toEqual(["data"]);
  });

  test("refuses a snapshot whose log was cut short", async () => {
    const checkpoint = path.join(data, "snapshots", "monday", "data");
    const names = fs.readdirSync(checkpoint).map((name) => path.join(checkpoint, name));
    const [largest] = names.sort((a, b) => fs.statSync(b).size - fs.statSync(a).size);
    const content = fs.readFileSync(largest!);
    fs.truncateSync(largest!, 20);
    const { err } = await run("cluster", "restore", "monday");
    fs.writeFileSync(largest!, content);
    expect(err).toContain("but has 20; copy the snapshot again");
  });

  test("names its snapshots if the requested one is missing", async () => {
    expect((await run("cluster", "restore", "friday")).err).toMatch(
      /no snapshot friday.*has monday/,
    );
  });

  test("does not start with a checkpoint that was copied to the folder of a store", async () => {
    const stray = path.join(data, "keyspaces", "data", "MANIFEST");
    fs.writeFileSync(stray, "");
    const { err } = await clusterUp(dir);
    fs.rmSync(stray);
    expect(err).toMatch(/files that the node would ignore \(MANIFEST\).*cluster restore/);
  });

  test("does not start after an interrupted restore, which can be repeated", async () => {
    const copy = vi.spyOn(fs, "copyFileSync").mockImplementation(() => {
      throw Object.assign(new Error("planted"), { code: "ENOSPC" });
    });
    const failed = await run("cluster", "restore", "monday").finally(() => copy.mockRestore());
    expect(failed.err).toContain("ENGINE_NO_SPACE");
    // Earlier releases wrote no manifest.
    fs.rmSync(manifest);
    await paste({ err: (await clusterUp(dir)).err }, "restore");
    await succeed("cluster", "restore", "monday");
    await clusterUp(dir);
    expect(await readAll()).toEqual(AT_SNAPSHOT);
  });
});
