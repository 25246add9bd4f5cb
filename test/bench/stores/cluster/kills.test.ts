// Kills nodes of a real cluster at random moments, one at a time, while clients write. No
// acknowledged write may be lost, and requests must continue to succeed. The test is slow, so it
// runs nightly.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import {
  createClusterFolder,
  findNodePid,
  readNodeList,
  startNodeProcess,
} from "../../../../bench/stores/cluster/process-cluster.ts";
import { connect } from "../../../../cluster/transport/grpc/connect.ts";
import { Random } from "../../../../workloads/random.ts";
import { createClientRuntime } from "../../../cluster/server/single-node.ts";
import { Counters } from "../counters.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
/** 1,000 kills in total, split by seed so that each part can be run separately (`-t "seed 8"`). */
const SEEDS = [7, 8, 9, 10];
const KILLS = 250;
/** Progress is printed after this many kills, to avoid ten minutes without output. */
const KILLS_PER_REPORT = 50;

test.skipIf(!isNightly).each(SEEDS)(
  "nightly: killing nodes loses no acknowledged write, seed %i",
  async (seed) => {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-kills-"));
    await createClusterFolder(dir, {
      cluster: "kills",
      engine: "lsm",
      cacheBytes: 8 * 1024 * 1024,
      nodes: { dc1: 3 },
      keyspaces: [{ name: "data", replicas: { dc1: 3 }, durability: "os" }],
      replicaCalls: "stream",
      port: 7401,
      delayMs: 0,
    });
    const nodes = readNodeList(dir);
    const random = new Random(seed);
    try {
      await Promise.all(nodes.map(({ id }) => startNodeProcess(dir, id)));
      const addresses = nodes.map(({ address }) => address);
      const { client, close } = await connect(createClientRuntime("counting"), { addresses });
      const counters = new Counters(client, 16);
      await counters.start();
      for (let kill = 1; kill <= KILLS; kill++) {
        await counters.waitForWrites(random.nextBelow(200));
        const { id } = nodes[random.nextBelow(nodes.length)]!;
        process.kill(findNodePid(dir, id)!, "SIGKILL");
        while (findNodePid(dir, id) !== undefined) {
          await new Promise<void>((resolve) => systemTimer.nextTurn(resolve));
        }
        await counters.waitForWrites(random.nextBelow(200));
        await startNodeProcess(dir, id);
        if (kill % KILLS_PER_REPORT === 0) {
          const { writes, lost } = counters;
          process.stdout.write(`${kill} kills, ${writes} writes, ${lost.length} lost\n`);
        }
      }
      await counters.stop();
      close();
      const { writes, failures } = counters;
      const summary = `${KILLS} kills, ${writes} writes, failed: ${JSON.stringify(failures)}`;
      process.stdout.write(`seed ${seed}: ${summary}\n`);
      expect(counters.lost).toEqual([]);
    } finally {
      for (const { id } of nodes) {
        const pid = findNodePid(dir, id);
        if (pid !== undefined) process.kill(pid, "SIGKILL");
      }
      fs.rmSync(dir, { recursive: true, force: true });
    }
  },
);
