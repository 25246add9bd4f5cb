import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { expect, test } from "vitest";
import { watchNodes } from "../../../../../bench/cli/commands/cluster/watch-nodes.ts";
import type { CliContext } from "../../../../../bench/cli/context.ts";
import { reservePort } from "../../../../support/free-port.ts";
import { newDir } from "../../new-dir.ts";

test("a node whose process never serves is not reported as running again", async () => {
  const dir = newDir();
  const nodes = [{ id: "n1", address: `127.0.0.1:${await reservePort()}` }];
  fs.writeFileSync(`${dir}/cluster.json`, JSON.stringify({ nodes }));
  fs.mkdirSync(`${dir}/n1`);
  const args = ["-c", "echo; read line", "sh", "--config", `${dir}/n1/node.yaml`, "--json"];
  const node = spawn("sh", args);
  await once(node.stdout, "data");
  const stop = new AbortController();
  // One step precedes each look at the nodes.
  const steps: (() => unknown)[] = [
    () => {},
    () => fs.writeFileSync(`${dir}/n1/pid`, String(node.pid)),
    () => once(node.stdin.end() && node, "exit"),
    () => stop.abort(),
  ];
  const after = (_: number, resume: () => void) => {
    void Promise.resolve().then(steps.shift()).then(resume);
    return () => {};
  };
  const lines: string[] = [];
  const context = { program: "ringbench", warn: lines.push.bind(lines), timer: { after } };
  await watchNodes(context as unknown as CliContext, dir, ["n1"], stop.signal);
  expect(lines).toEqual([expect.stringContaining("n1 has exited")]);
});
