#!/bin/sh
# Checks the format and the warnings of the C, Rust and Go in engines/drivers/, the rivals and
# the plain programs of scripts/.
set -eu
cd "$(dirname "$0")/.."
sources=engines/drivers/sources
plain=scripts/plain-clients
temp=$(mktemp -d)
trap 'rm -rf "$temp"' EXIT
export CARGO_TARGET_DIR="${CARGO_TARGET_DIR:-$temp/target}"

check_c() { cc -std=gnu23 -fsyntax-only -Wall -Wextra -Werror "$@"; }

# The rivals depend on the crates that have the headers of LMDB and RocksDB.
metadata=$(cargo metadata --locked --format-version=1 --manifest-path bench/addons/rivals/programs/rust/Cargo.toml)
lmdb=$(echo "$metadata" | grep -o '/[^"]*/lmdb-master-sys-[^"/]*/Cargo.toml')
rocksdb=$(echo "$metadata" | grep -o '/[^"]*/librocksdb-sys-[^"/]*/Cargo.toml')
check_c -I$sources -isystem "${lmdb%/*}/lmdb/libraries/liblmdb" \
  $sources/lmdb/*.c $sources/rocksdb/*.c $sources/starters/c/*.c $sources/clients/*.c \
  $plain/c/lmdb.c
check_c -isystem "${rocksdb%/*}/rocksdb/include" $plain/c/rocksdb.c

# Cargo fetches the crate that has SQLite, in the version of the recipe.
version=$(sed -n '/name: "libsqlite3-sys"/{n;s/.*"\(.*\)".*/\1/p;}' bench/drivers/recipes.ts)
cargo new -q --lib --vcs none "$temp/sqlite"
echo "libsqlite3-sys = \"=$version\"" >>"$temp/sqlite/Cargo.toml"
metadata=$(cargo metadata -q --format-version=1 --manifest-path "$temp/sqlite/Cargo.toml")
sqlite=$(echo "$metadata" | grep -o '/[^"]*/libsqlite3-sys-[^"/]*/Cargo.toml')
check_c -isystem "${sqlite%/*}/sqlite3" \
  $(ls $sources/sqlite/*.c | grep -v amalgamation) $plain/c/main.c $plain/c/sqlite.c

# Without its default features, the package of the rivals does not compile RocksDB.
for dir in $sources/rust $sources/starters/rust $plain/rust bench/addons/rivals/programs/rust; do
  (cd "$dir" && cargo fmt --check && cargo clippy -q --locked --no-default-features -- -D warnings)
done

unformatted=$(gofmt -l $sources $plain scripts/plain-faults bench/addons/rivals/programs)
[ -z "$unformatted" ] || { echo "run gofmt -w on: $unformatted" >&2; exit 1; }
# In the build mode of the drivers, Go finds the engines in its cache instead of compiling them.
# The first tag lets a newer Go compile Pebble (bench/drivers/go-recipe.ts).
vet() { go vet -C "$1" -tags "untested_go_version,${2:-}" ${3:+-modfile "$3"} -buildmode=c-shared ./...; }
for engine in starters/go pebble badger bbolt; do
  mkdir -p "$temp/$engine"
  cp -R $sources/$engine/* $sources/go/* "$temp/$engine"
  vet "$temp/$engine"
done
for engine in pebble badger bbolt; do
  vet $plain/go $engine "$PWD/$sources/$engine/go.mod"
done
vet "$temp/pebble" unpinned
vet bench/addons/rivals/programs/pebble
go vet -C $sources/badger -buildmode=c-shared "$PWD/scripts/plain-faults/badger.go"
