// Runs the steps of docs/cluster/real-cluster.md for several machines, on loopback addresses.

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { cli } from "../bench/cli/run-cli.ts";
import { reservePort } from "../support/free-port.ts";
import { readText } from "../tidy/checkout.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const IDS = ["n1", "n2", "n3"];

/** Starts a node, and resolves when it serves. Rejects with its errors if it exits first. */
async function startNode(cwd: string, args: readonly string[]): Promise<void> {
  const child = spawn(process.execPath, [MAIN, ...args], { cwd });
  const closed = once(child, "close");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await closed;
  });
  const failed = child.stderr.toArray().then((chunks) => chunks.join(""));
  const served = once(child.stdout, "data").then(() => "serving");
  expect(await Promise.race([served, failed])).toBe("serving");
}

test("the page's certificates, settings and commands start a cluster with TLS", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-docs-"));
  const cwd = process.cwd();
  onTestFinished(() => {
    process.chdir(cwd);
    vi.unstubAllEnvs();
    fs.rmSync(dir, { recursive: true });
  });
  let page = readText("docs/cluster/real-cluster.md").split("## Several machines")[1]!;
  const addresses: string[] = [];
  while (addresses.length < IDS.length) addresses.push(`127.0.0.1:${await reservePort()}`);
  for (const [i, address] of addresses.entries()) {
    page = page.replaceAll(`10.0.0.${i + 1}:7101`, address);
  }
  const settings = /```yaml\n(.*?)```/s.exec(page)![1]!;
  for (const [i, id] of IDS.entries()) {
    const own = settings
      .replace(/^(id|tls): .*/gm, (line) => line.replaceAll("n1", id))
      .replace(/^listen: .*/m, `listen: ${addresses[i]}`)
      .replace(/^dir: .*/m, `dir: data/${id}`);
    fs.writeFileSync(path.join(dir, `${id}.yaml`), own);
  }

  // The commands of the page name their files by relative paths.
  process.chdir(dir);
  let output = "";
  for (const line of page.match(/^ {4}\S.*/gm)!) {
    const [program, ...args] = line.trim().split(" ");
    if (program === "export") vi.stubEnv(...(args[0]!.split("=") as [string, string]));
    else if (args[0] === "node") {
      await Promise.all(
        IDS.map((id) =>
          startNode(
            dir,
            args.map((arg) => arg.replace("n1", id)),
          ),
        ),
      );
    } else {
      const { exit, out, err } = await cli(...args);
      expect(exit, `${line}\n${err}`).toBe(0);
      output += out;
    }
  }
  expect(output.match(/^n\d {2}up /gm)).toHaveLength(IDS.length);
  const tls = "certs/ca.pem,certs/bob.pem,certs/bob-key.pem";
  expect(await cli("get", "greeting", "--tls", tls)).toMatchObject({ out: "hello\n" });
});
