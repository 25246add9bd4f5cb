# Compares this checkout with the commit where it left the default branch, and fails if it is
# slower. Start it with `npm run gate`; further flags go to `ringbench gate ab`.
set -e
cd "$(dirname "$0")/.."

# Runs in the top folder of both versions. `true` does nothing.
build={{build}}
# The module that is measured, from the top folder.
engine={{engine}}

# Both versions run at once on one core, so that noise affects them alike. Only Linux can do this.
if command -v taskset >/dev/null; then set -- --together "$@"; fi

ringbench gate ab --build "$build" --metrics opsPerSec --fail-on regressed "$@" -- \
  engines --engines "$engine" --benchmarks fillrandom,readrandom --records 20000
