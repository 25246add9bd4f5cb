// Tests `cluster up --autoscale` with real processes: nodes are added under load and removed when
// the load ends. The test waits for about a minute, so it runs only nightly.

import { spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { systemTimer } from "../../../../../bench/measure/time/timer.ts";
import { createRuntimeWithoutNetwork } from "../../../../../bench/stores/cluster/real-runtime.ts";
import { connect } from "../../../../../cluster/transport/grpc/connect.ts";
import { systemClock } from "../../../../../engines/storage/machine.ts";
import { cli } from "../../run-cli.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

test.skipIf(!isNightly)(
  "nightly: the cluster scales out and in without losing writes",
  async () => {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-elastic-"));
    const scaling = ["--autoscale", "3..6", "--node-requests", "300"];
    const args = ["cluster", "up", "--nodes", "3", "--engine", "memory", "--dir", dir, "--json"];
    const up = spawn(process.execPath, [MAIN, ...args, ...scaling], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const ended = new Promise((resolve) => up.once("exit", resolve));
    try {
      const { nodes } = await new Promise<{ nodes: { address: string }[] }>((resolve) => {
        up.stdout.once("data", (line) => resolve(JSON.parse(String(line))));
      });
      const { address } = nodes[0]!;
      const runtime = createRuntimeWithoutNetwork("client-of-the-ramp", {
        clock: systemClock,
        timer: systemTimer,
      });
      const { client, close } = await connect(
        { ...runtime, turns: systemTimer },
        { addresses: [address] },
      );
      const countMembers = async (): Promise<number> => {
        const { out } = await cli("cluster", "status", "--cluster", address, "--json");
        return JSON.parse(out).members.length;
      };
      let written = 0;
      let isUnderLoad = true;
      const writeUntilStopped = async (): Promise<void> => {
        while (isUnderLoad) {
          const key = `key ${written++}`;
          await client.put("data", encode(key), encode(key));
        }
      };
      const writers = Array.from({ length: 4 }, writeUntilStopped);
      while ((await countMembers()) <= 3);
      isUnderLoad = false;
      await Promise.all(writers);
      while ((await countMembers()) > 3);
      for (let i = 0; i < written; i++) {
        const { values } = await client.get("data", encode(`key ${i}`));
        expect(values.map((value) => new TextDecoder().decode(value))).toEqual([`key ${i}`]);
      }
      close();
    } finally {
      up.kill("SIGTERM");
      await ended;
      fs.rmSync(dir, { recursive: true, force: true });
    }
  },
);
