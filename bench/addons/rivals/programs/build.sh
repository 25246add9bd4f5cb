#!/bin/sh
# Builds the third-party stores of docs/guides/rivals.md: `npm run -s rivals:build -- /tmp/rivals`.
#
# The library in ROCKSDB_LIB_DIR must have the version that rust/Cargo.lock names after the `+` of
# librocksdb-sys. The jar of org.rocksdb:rocksdbjni, classifier linux64, has one under another name.
#
# To test a build: RINGBENCH_RIVALS=/tmp/rivals npx vitest run test/bench/addons/rivals/rival.test.ts
set -eu

[ $# = 1 ] || { echo "usage: npm run -s rivals:build -- OUTPUT_DIR" >&2; exit 64; }
mkdir -p "$1"
dir=$(cd "$1" && pwd)
sources=$(cd "$(dirname "$0")" && pwd)
library=
if [ -n "${ROCKSDB_LIB_DIR:-}" ]; then
  library=$(cd "$ROCKSDB_LIB_DIR" && pwd)
  export ROCKSDB_LIB_DIR="$library"
fi

# Cargo reads .cargo/config.toml from its working directory.
cd "$sources/rust"
cargo rustc --release --locked --target-dir "$dir/target" --bin rival \
  ${RIVALS_WITHOUT_ROCKSDB:+--no-default-features} \
  -- ${library:+-C link-arg=-Wl,-rpath,"$library"}
cp "$dir/target/release/rival" "$dir/rival"
cd "$sources/pebble"
# The tag lets a newer Go compile Pebble (bench/drivers/go-recipe.ts).
go build -tags untested_go_version -o "$dir/pebble" .

echo "built; pass these flags to \`ringbench engines\`:"
for engine in fjall redb lmdb-native rocksdb-native rocksdb-tuned; do
  "$dir/rival" --engine=$engine --version >/dev/null 2>&1 || continue
  echo "  --rival \"$dir/rival --engine=$engine\""
done
echo "  --rival $dir/pebble"
