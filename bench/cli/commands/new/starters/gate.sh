# Compares this checkout with its merge base with the default branch, and fails if it is
# slower. Start it with `npm run gate`; further flags go to `ringbench gate ab`.
set -e
cd "$(dirname "$0")/.."

# The build command, run in the root folder of each version. `true` does nothing.
build={{build}}
# The module that is measured, relative to the root folder.
engine={{engine}}

{{launcher}}
ringbench gate ab --build "$build" "$@" -- \
  engines --engines "$engine" --benchmarks fillrandom,readrandom --records 20000
