#!/bin/sh
# Runs an experiment over SSH, with one shard for each host, and merges the journals into all/.
#
#     parallel.sh FILE HOST...
#
# FILE is in the current folder. This machine needs GNU parallel. All machines need rsync, Perl and
# the same ringbench on the PATH, but no shared folder. The options are described in parallel(1):
# https://www.gnu.org/software/parallel/parallel.html
set -u
file=${1:?name the experiment file}
: "${2:?name at least one host}"
shift
# A path could lead out of the remote working directory, and --cleanup would delete that file.
case $file in */*) echo "$file: run this script in the folder of the file" >&2 && exit 64 ;; esac

# "1/HOST" runs one shard at a time on a host, and --retries moves a failed shard to another one.
# "--workdir ..." is a temporary folder in the remote home directory. Only the journal comes back.
parallel --sshlogin "$(printf '1/%s\n' "$@" | paste -sd, -)" --retries 2 --plus \
  --workdir ... --transferfile '{2}' --return 'shards/{1}/runs.jsonl' --cleanup \
  "RINGBENCH_MACHINE={host} ringbench run {2} --shard {1}/$# --out shards/{1}" \
  ::: $(seq $#) ::: "$file"

# The merge also runs if a shard has failed, and lists what is missing.
exec ringbench run "$file" --merge shards/* --out all
