# Compares this checkout with its merge base with the default branch, and fails if it is
# slower. Start it with `npm run gate`; further flags go to `ringbench gate ab`.
set -e
cd "$(dirname "$0")/.."

{{definitions}}# The build command, run in the root folder of each version. `true` does nothing.
build={{build}}
# The benchmark, run there many times per version. If it is one plain call of `go test`,
# `cargo bench` or `vitest bench`, the gate appends a filter to repeat only undecided benchmarks.
benchmark={{command}}

# npm puts the programs of this package on the PATH, among them its Node. They are taken off again,
# so that each version is built and measured with the project's own tools.
PATH=$(printf '%s\n' "$PATH" | tr : '\n' | grep -v '/node_modules/\.bin$' | paste -s -d : -)
# npm also exports the setting in .npmrc, which must not apply to the project's own packages.
unset npm_config_omit
bin=perf-gate/node_modules/.bin
[ -x "$bin/ringbench" ] || { echo "run npm install in perf-gate first" >&2; exit 64; }

exec "$bin/node" "$bin/ringbench" gate ab --build "$build" --command "$benchmark" \
  {{flags}} "$@"
