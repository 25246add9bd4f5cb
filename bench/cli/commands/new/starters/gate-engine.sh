# Compares this checkout with its merge base with the default branch, and fails if it is
# slower. Start it with `npm run gate`; further flags go to `ringbench gate ab`.
set -e
cd "$(dirname "$0")/.."

# A command that must run in each version before ringbench builds its driver. `true` does nothing.
build={{build}}

{{launcher}}
ringbench gate ab --build "$build" "$@" -- \
  engines --engines {{engine}} --benchmarks readrandom,overwrite --records 100000 --time 1s
