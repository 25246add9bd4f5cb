// A client of real processes routes around a killed or frozen node, and returns to it afterwards.

import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readNodeList } from "../../../bench/stores/cluster/process-cluster.ts";
import { connect } from "../../../cluster/transport/grpc/connect.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { cli } from "../../bench/cli/run-cli.ts";
import { clusterUp, stopAllClusters } from "../../support/cluster.ts";
import { createClientRuntime } from "./single-node.ts";

const KEY = Buffer.from("key");
const EVEN_SHARES = { n1: 100, n2: 100, n3: 100 };
const SHARES_WITHOUT_N2 = { n1: 150, n3: 150 };

test("a frozen or killed node gets no requests, and its share again when it returns", async () => {
  const dir = newDir();
  onTestFinished(stopAllClusters);
  const { exit, err } = await clusterUp(dir);
  expect(exit, err).toBeUndefined();
  const addresses = readNodeList(dir).map(({ address }) => address);
  const options = { addresses, attemptTimeoutMs: 3000, timeoutMs: 30_000 };
  const { client, close } = await connect(createClientRuntime("client"), options);
  onTestFinished(close);
  const pid = Number.parseInt(fs.readFileSync(path.join(dir, "n2", "pid"), "utf8"), 10);
  const get = () => client.get("data", KEY, { consistency: { level: "ONE" } });
  const countShares = async (): Promise<Record<string, number>> => {
    const shares: Record<string, number> = {};
    for (let i = 0; i < 300; i++) {
      const { coordinator, attempts } = await get();
      const name = attempts === 1 ? coordinator : "retried";
      shares[name] = (shares[name] ?? 0) + 1;
    }
    return shares;
  };
  const waitForN2 = async (): Promise<void> => {
    while ((await get()).coordinator !== "n2");
  };
  expect(await countShares()).toEqual(EVEN_SHARES);

  process.kill(pid, "SIGSTOP");
  try {
    while ((await get()).attempts === 1);
    expect(await countShares()).toEqual(SHARES_WITHOUT_N2);
  } finally {
    process.kill(pid, "SIGCONT");
  }
  await waitForN2();
  expect(await countShares()).toEqual(EVEN_SHARES);

  process.kill(pid, "SIGKILL");
  expect((await countShares()).retried ?? 0).toBeLessThanOrEqual(1);
  expect(await countShares()).toEqual(SHARES_WITHOUT_N2);
  expect((await cli("cluster", "start", "n2", "--dir", dir)).exit).toBe(0);
  await waitForN2();
  expect(await countShares()).toEqual(EVEN_SHARES);
}, 120_000);
