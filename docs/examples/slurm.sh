#!/bin/sh
# Submits an experiment to Slurm: an array of shards, and a job that merges them into all/.
#
#     slurm.sh FILE SHARDS [OPTIONS OF SBATCH]
#
# Run it in a folder that all nodes share, with ringbench on the PATH. The options and variables are
# described in sbatch(1): https://slurm.schedmd.com/sbatch.html
set -eu
# Jobs inherit the environment and the working directory.
export SWEEP_FILE="${1:?name the experiment file}" SWEEP_SHARDS="${2:?give the number of shards}"
shift 2

# --exclusive keeps other jobs from disturbing the measurement. After a node failure or a
# preemption, --requeue starts the script again, and ringbench resumes from the shard's journal.
# --exclusive alone grants only the partition's default memory, and --mem=0 requests all of the
# node's. To request less, pass an option such as --mem=16G, which applies to the merge too.
array=$(sbatch --parsable --array="1-$SWEEP_SHARDS" "$@" <<'SHARD'
#!/bin/sh
#SBATCH --job-name=shard --output=shard-%a.log --open-mode=append
#SBATCH --exclusive --mem=0 --requeue
export RINGBENCH_MACHINE="$SLURMD_NODENAME"
# The stores belong on the node's own disk.
exec ringbench run "$SWEEP_FILE" --shard "$SLURM_ARRAY_TASK_ID/$SWEEP_SHARDS" \
  --out "shards/$SLURM_ARRAY_TASK_ID" --dir "${TMPDIR:-/tmp}"
SHARD
)

# With afterany the merge also runs if a shard has failed, and lists what is missing. --parsable may
# have appended ";CLUSTER" to the job's id.
sbatch --dependency="afterany:${array%%;*}" "$@" <<'MERGE'
#!/bin/sh
#SBATCH --job-name=merge --output=merge.log
exec ringbench run "$SWEEP_FILE" --merge shards/* --out all
MERGE
