// Runs docs/examples/parallel.sh against three SSH servers, each with a home directory of its own.
// They have the same host name, so only the example's RINGBENCH_MACHINE can tell them apart.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { canRunLab, SSH_PROGRAMS } from "../skips/skips.ts";
import { Lab } from "./lab.ts";
import {
  createWorkspace,
  EXAMPLES,
  expectCompleteSweep,
  readResult,
  writeScript,
} from "./sweep.ts";

const HOSTS = ["h1", "h2", "h3"];

async function startHosts({ dir, work, env }: ReturnType<typeof createWorkspace>): Promise<Lab> {
  const lab = await Lab.open(work, { ...env, PARALLEL_SSH: `ssh -F ${dir}/ssh_config` });
  onTestFinished(() => lab.close());
  await lab.run(`mkdir /run/sshd; ssh-keygen -q -t ed25519 -N "" -f ${dir}/key`);
  // Each host has a user of its own, which exists only in the lab, so real homes are not touched.
  const users = HOSTS.map((host) => `${host}:*:0:0::${dir}/${host}:/bin/sh\n`).join("");
  fs.writeFileSync(`${dir}/passwd`, fs.readFileSync("/etc/passwd", "utf8") + users);
  await lab.run(`mount --bind ${dir}/passwd /etc/passwd`);
  fs.writeFileSync(`${dir}/known_hosts`, `* ${fs.readFileSync(`${dir}/key.pub`, "utf8")}`);
  const client = [`IdentityFile ${dir}/key`, `UserKnownHostsFile ${dir}/known_hosts`];
  client.push("BatchMode yes");
  for (const [i, host] of HOSTS.entries()) {
    const address = `127.0.0.${i + 1}`;
    client.push(`Host ${host}`, `HostName ${address}`, `User ${host}`);
    fs.mkdirSync(`${dir}/${host}`);
    const server = [
      `ListenAddress ${address}`,
      `HostKey ${dir}/key`,
      `AuthorizedKeysFile ${dir}/key.pub`,
      "StrictModes no",
      "PidFile none",
      `SetEnv "PATH=${dir}/${host}/bin:${env.PATH}" "TMPDIR=${dir}"`,
    ];
    fs.writeFileSync(`${dir}/${host}.conf`, `${server.join("\n")}\n`);
    // sshd must be started by its absolute path.
    lab.start(`"$(command -v sshd)" -D -e -f ${dir}/${host}.conf`);
  }
  fs.writeFileSync(`${dir}/ssh_config`, `${client.join("\n")}\n`);
  for (const host of HOSTS) await lab.waitUntil(`$PARALLEL_SSH ${host} true`);
  return lab;
}

test.skipIf(!canRunLab(process.env, SSH_PROGRAMS))(
  "a failed shard moves to another host, and only journals come back (needs sshd)",
  async () => {
    const workspace = createWorkspace();
    const { dir, work } = workspace;
    const lab = await startHosts(workspace);
    writeScript(`${dir}/h3/bin/ringbench`, `touch ${dir}/h3/failed; exit 1`);
    await lab.run(`"${EXAMPLES}/parallel.sh" sweep.yaml ${HOSTS.join(" ")}`);

    expect(fs.existsSync(`${dir}/h3/failed`)).toBe(true);
    expect(new Set(expectCompleteSweep(readResult(path.join(work, "all")))).size).toBe(2);
    const journals = [1, 2, 3].map((shard) => `shards/${shard}/runs.jsonl`);
    expect(fs.globSync("shards/*/*", { cwd: work }).toSorted()).toEqual(journals);
    expect(await lab.run(`find ${dir}/h1 ${dir}/h2 -name '*.json*' -o -name '*.yaml'`)).toBe("");
  },
);

test("a file in another folder is refused, since the cleanup could delete it", () => {
  const script = path.join(EXAMPLES, "parallel.sh");
  // Without a PATH the script cannot start parallel, whatever it does.
  const options = { encoding: "utf8", env: { PATH: "/dev/null" } } as const;
  const { status, stderr } = spawnSync(script, ["../sweep.yaml", "h1"], options);
  expect(stderr).toContain("in the folder of the file");
  expect(status).toBe(64);
});
