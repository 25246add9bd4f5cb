# ringbench needs Node 26.10 or later. Set GATE_NODE if the project uses an older one.
node=${GATE_NODE:-$(command -v node)}
main={{home}}/node_modules/ringbench/dist/bench/cli/main.js
[ -f "$main" ] || { echo "install the packages of {{home}}/package.json first" >&2; exit 64; }
# npm puts this checkout's programs on the PATH, and exports the setting in .npmrc. Both are undone,
# so that each version is built and measured with its own tools.
PATH=$(printf '%s\n' "$PATH" | tr : '\n' | grep -v '/node_modules/\.bin$' | paste -s -d : -)
unset npm_config_omit
ringbench() { exec "$node" "$main" "$@"; }
