// Acts as an operator who pastes the commands that ringbench prints, and checks the data.

import { expect } from "vitest";
import { connectCluster } from "../../../../../bench/stores/cluster/connect-cluster.ts";
import { type CliOutcome, cli } from "../../run-cli.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `key${10 + i}`);
export const POLLING = { timeout: 90_000, interval: 250 };

/** Runs the `cluster` subcommand that an output suggests, and expects it to succeed. */
export async function paste(
  { out = "", err = "" }: Partial<CliOutcome>,
  subcommand: string,
): Promise<CliOutcome> {
  const pattern = new RegExp(`\`ringbench (cluster ${subcommand}[^\`]*)\``);
  expect(out + err).toMatch(pattern);
  const outcome = await cli(...pattern.exec(out + err)![1]!.split(" "));
  expect(outcome, outcome.err).toMatchObject({ exit: 0 });
  return outcome;
}

export async function writeKeys(address: string): Promise<void> {
  const { client, close } = await connectCluster(address, { timeoutMs: 30_000 });
  try {
    for (const key of KEYS) await client.put("data", Buffer.from(key), Buffer.from(`of-${key}`));
  } finally {
    close();
  }
}

export async function expectKeys(address: string, level = "ALL"): Promise<void> {
  const { out, err } = await cli("scan", "--cluster", address, "--consistency", level);
  expect(out, err).toBe(KEYS.map((key) => `${key}\tof-${key}\n`).join(""));
}
