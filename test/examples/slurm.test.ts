// Runs docs/examples/slurm.sh on a Slurm of three nodes. They have the same host name, so only the
// example's RINGBENCH_MACHINE can tell them apart.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { inProcessCli } from "../bench/cli/run-cli.ts";
import { canRunLab, SLURM_PROGRAMS } from "../skips/skips.ts";
import { Lab } from "./lab.ts";
import {
  createWorkspace,
  EXAMPLES,
  expectCompleteSweep,
  listVerdicts,
  MAIN,
  readResult,
  writeScript,
} from "./sweep.ts";

const HANG = fileURLToPath(new URL("./hang-in-block.ts", import.meta.url));

/**
 * See slurm.conf(5). The plugins need no control groups. `KillWait` and `cred_expire` shorten the
 * wait for a requeued job.
 */
const formatConfig = (dir: string) => `ClusterName=lab
SlurmctldHost=localhost(127.0.0.1)
SlurmUser=root
StateSaveLocation=${dir}/state
SlurmdSpoolDir=${dir}/spool-%n
SlurmdPidFile=/run/slurmd-%n.pid
SlurmctldPidFile=/run/slurmctld.pid
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
MpiDefault=none
MailProg=/bin/true
KillWait=1
AuthInfo=cred_expire=5
SchedulerParameters=batch_sched_delay=0,sched_interval=1
SlurmdParameters=config_overrides
PropagateResourceLimits=NONE
NodeName=n[1-3] NodeHostname=localhost NodeAddr=127.0.0.1 Port=[7001-7003] CPUs=1
PartitionName=lab Nodes=ALL Default=YES State=UP
`;

async function startSlurm({ dir, work, env }: ReturnType<typeof createWorkspace>): Promise<Lab> {
  const SLURM_CONF = path.join(dir, "slurm.conf");
  fs.writeFileSync(SLURM_CONF, formatConfig(dir));
  const lab = await Lab.open(work, { ...env, SLURM_CONF });
  onTestFinished(() => lab.close());
  // Slurm resolves names with AI_ADDRCONFIG, which needs an address besides 127.0.0.1.
  await lab.run("ip address add 127.0.0.2/8 dev lo; mkdir /run/munge; mungekey -k /run/munge/key");
  lab.start("munged --foreground --force --key-file /run/munge/key --seed-file /run/munge/seed");
  await lab.waitUntil("munge --no-input");
  lab.start("slurmctld -D");
  await lab.waitUntil("scontrol ping | grep UP");
  for (const node of ["n1", "n2", "n3"]) lab.start(`slurmd -D -N ${node}`);
  await lab.waitUntil('[ "$(sinfo --noheader --states idle --format %D)" = 3 ]');
  return lab;
}

test.skipIf(!canRunLab(process.env, SLURM_PROGRAMS))(
  "an array with a task requeued within a block has the verdicts of one machine (needs Slurm)",
  async () => {
    const workspace = createWorkspace();
    const { dir, work } = workspace;
    writeScript(
      path.join(dir, "bin/ringbench"),
      `if [ "$SLURM_ARRAY_TASK_ID" = 2 ] && [ ! -e hanging ]; then
        exec node --import "${HANG}" "${MAIN}" "$@"
      fi
      exec node "${MAIN}" "$@"`,
    );
    const lab = await startSlurm(workspace);
    await lab.run(`"${EXAMPLES}/slurm.sh" sweep.yaml 3`);
    const isQueueEmpty = 'jobs=$(squeue --noheader) && [ -z "$jobs" ]';
    await lab.waitUntil(`[ -e hanging ] || { ${isQueueEmpty}; }`);
    expect(fs.readdirSync(work), await lab.run("cat shard-2.log")).toContain("hanging");

    // The array is the first job of this cluster. A drained node gets no new jobs.
    const node = await lab.run("squeue --noheader --jobs 1_2 --format %N");
    await lab.run(`scontrol update NodeName=${node} State=DRAIN Reason=test; scontrol requeue 1_2`);
    const alone = path.join(work, "alone");
    const { exit, err } = await inProcessCli("run", path.join(work, "sweep.yaml"), "--out", alone);
    expect(exit, err).toBe(0);
    await lab.waitUntil(isQueueEmpty);

    const jobs = await lab.run("scontrol --oneliner show job");
    const states = jobs.match(/(?<=JobState=)\w+/g);
    expect(states, await lab.run("tail -n 20 ./*.log")).toEqual(Array(4).fill("COMPLETED"));
    const merged = readResult(path.join(work, "all"));
    expect(listVerdicts(merged)).toEqual(listVerdicts(readResult(alone)));
    const machines = expectCompleteSweep(merged);
    // Shard K has the repeats K and K + 3. Only the requeued shard has moved between them.
    const hasMoved = [0, 1, 2].map((shard) => machines[shard] !== machines[shard + 3]);
    expect(hasMoved).toEqual([false, true, false]);
  },
);
