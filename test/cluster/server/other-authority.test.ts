// Tests that every kind of client names a certificate of another authority as the cause.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { NodeProcess } from "../../../cluster/server/node-process.ts";
import { cli } from "../../bench/cli/run-cli.ts";
import { reservePort } from "../../support/free-port.ts";
import { startSingleNode } from "./single-node.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-authority-"));
const warnings: string[] = [];
let node: NodeProcess;

function getFiles(trusted: string, issuer: string, name: string) {
  const cert = `${dir}/${issuer}/${name}.pem`;
  const key = `${dir}/${issuer}/${name}-key.pem`;
  return { ca: `${dir}/${trusted}/ca.pem`, cert, key };
}

function run(args: string, trusted: string, issuer: string, address = node.address) {
  const tls = Object.values(getFiles(trusted, issuer, "alice")).join();
  return cli(...args.split(" "), "--cluster", address, "--tls", tls);
}

beforeAll(async () => {
  for (const name of ["ours", "theirs"]) {
    await cli(
      "certs",
      "cluster",
      "--nodes",
      "n1,n2",
      "--clients",
      "alice",
      "--dir",
      `${dir}/${name}`,
    );
  }
  const warn = (text: string) => void warnings.push(text);
  const tls = getFiles("ours", "ours", "n1");
  node = await startSingleNode(`${dir}/n1`, { tls }, undefined, warn);
});

afterAll(async () => {
  await node.stop();
  fs.rmSync(dir, { recursive: true });
});

const COMMANDS = [
  "cluster status",
  "cluster status --wait",
  "put k v",
  "get k --replicas",
  "ycsb load --preset workloadb",
];

test.each([
  ["theirs", "the certificate of the other end is of another authority"],
  ["ours", "the other end rejects our certificate, which is of another authority"],
])("clients and nodes with a foreign certificate are told so; ca.pem: %s", async (ca, cause) => {
  for (const args of COMMANDS) {
    const { err } = await run(args, ca, "theirs");
    expect(err, args).toMatch(new RegExp(`CLUSTER_REFUSED: .*${cause}.*the same ca.pem`));
  }
  const settings = {
    id: "n2",
    nodes: [],
    seeds: [node.address],
    tls: getFiles(ca, "theirs", "n2"),
  };
  await expect(startSingleNode(`${dir}/n2`, settings)).rejects.toMatchObject({
    code: "CLUSTER_REFUSED",
    message: expect.stringContaining(cause),
  });
  if (ca === "ours") {
    expect(warnings.join("\n")).toMatch(/^rejected 127.0.0.1:\d+: .* of another authority/m);
  }
  expect(await run("put k v", "ours", "ours")).toMatchObject({ exit: 0 });
});

test("a port without a node is not blamed on a certificate", async () => {
  const address = `127.0.0.1:${await reservePort()}`;
  for (const args of ["cluster status", "put k v"]) {
    const { err } = await run(args, "ours", "theirs", address);
    expect(err).toMatch(/CLUSTER_UNAVAILABLE: .*check that a node is listening/);
  }
});
