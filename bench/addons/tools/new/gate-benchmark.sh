# Compares this checkout with its merge base with the default branch, and fails if it is
# slower. Start it with `npm run gate`; further flags go to `ringbench gate ab`.
set -e
cd "$(dirname "$0")/.."

{{definitions}}# The build command, run in the root folder of each version. `true` does nothing.
build={{build}}
# The benchmark, run there many times per version. If it is one plain call of `go test`,
# `cargo bench` or `vitest bench`, the gate appends a filter to repeat only undecided benchmarks.
benchmark={{command}}

{{launcher}}
ringbench gate ab --build "$build" --command "$benchmark" \
  {{flags}} "$@"
