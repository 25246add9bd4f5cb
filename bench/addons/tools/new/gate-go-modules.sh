# Prints the value of GOWORK and the folder of each module with benchmarks. It runs in each version,
# since a change may add, move or remove a module. Go refuses one that its go.work does not list.
export GO_MODULES='
git -c core.quotePath=off grep -l --untracked "^func Benchmark" -- "*_test.go" |
  sed "s,^,./," | grep -Ev "/([._]|vendor/|testdata/)" |
  while read -r dir; do
    until [ -f "$dir/go.mod" ] || [ "$dir" = . ]; do dir=${dir%/*}; done
    if [ -f "$dir/go.mod" ]; then echo "$dir"; fi
  done | sort -u |
  while read -r dir; do
    work=off
    if (cd "$dir" && go list -m -f "{{.Dir}}" | grep -qxF "$PWD"); then work=${GOWORK:-auto}; fi
    echo "$work $dir"
  done'

