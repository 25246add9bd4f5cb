// Tests the error for a node that ends before it serves. A short script stands in for the node.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { startNodeProcess, writeNodes } from "../../../../bench/stores/cluster/process-cluster.ts";
import { newDir } from "../../cli/new-dir.ts";

const DIE = "process.kill(process.pid, 'SIGKILL')";
const LOG = "fs.writeSync(2, 'opening the store\\n')";

test.each([
  [DIE, "n1 exited on SIGKILL before it was ready: it logged nothing"],
  [`${LOG}; ${DIE}`, "n1 exited on SIGKILL before it was ready: opening the store"],
  [`${LOG}; process.exit(1)`, "n1 exited with code 1 before it was ready: opening the store"],
])("the error has the signal, and only the log of this start: %s", async (script, message) => {
  const dir = newDir();
  fs.mkdirSync(path.join(dir, "n1"), { recursive: true });
  writeNodes(dir, [{ id: "n1", address: "", dc: "dc1" }]);
  fs.writeFileSync(path.join(dir, "n1", "node.yaml"), "dir: n1/data\n");
  fs.writeFileSync(path.join(dir, "n1", "log"), "a line of an earlier start\n");
  const mapCommand = () => [process.execPath, "-e", script];
  await expect(startNodeProcess(dir, "n1", { mapCommand })).rejects.toMatchObject({
    code: "CLUSTER_CLOSED",
    message,
  });
});
