# A GitHub action that benchmarks a change and its base commit on the same machine, and fails the
# job if the change is slower. See docs/guides/gate.md.
# Give actions/checkout `submodules: recursive`: a submodule that is empty in head stays so in base.
name: ringbench gate
description: Fails when a change makes a key-value store slower, with a low rate of wrong verdicts.
inputs:
  base:
    description: The commit to compare with, which must be in the checkout. Detected automatically if empty.
    default: ""
  build:
    description: A command that builds the engine, such as "npm ci && npm run build". It runs in both versions.
    default: ""
  command:
    description: The benchmark to run, as arguments to `ringbench`. Paths are relative to the checkout.
    default: engines --engines lsm --benchmarks fillrandom,readrandom --records 100000
  drivers:
    description: Drivers to build in a step of their own, such as "rocksdb-native,go". The gate builds those that `command` names anyway. They need the toolchains of docs/guides/drivers.md.
    default: ""
  benchmark:
    description: A shell command that runs a benchmark of your own, such as "go test -run '^$' -bench . ./...". Use it in place of `command`.
    default: ""
  format:
    description: The format of the results of `benchmark`, such as "go" or "criterion". Detected automatically if empty.
    default: ""
  result-file:
    description: The file to which `benchmark` writes its results, relative to the checkout. If empty, its standard output is read.
    default: ""
  shared:
    description: A file or folder that `benchmark` may use in both versions, as it is not the measured code.
    default: ""
  metrics:
    description: The metrics to check, such as "p99 < 5 ms, opsPerSec within 3 %". If empty, the default metrics are checked.
    default: ""
  runs:
    description: The maximum number of runs per version and round. If empty, it is 20, and up to 60 if noise would fail the job.
    default: ""
  together:
    description: If true, both versions run at once on one core, unless that distorts a metric. By default they alternate as finely as both can. It has no effect with `benchmark`.
    default: "false"
  explain:
    description: If true, a regression is explained by profiling both versions, and a flame graph is uploaded as an artifact. It has no effect with `benchmark`.
    default: "true"
  fail-on:
    description: The verdict that fails the job. With "insufficient", a slowdown must be ruled out for the main metric of each benchmark, and for those in `metrics`. With "inconclusive", it must be for every metric. With "regressed", only a proven slowdown fails.
    default: insufficient
  allow-removed:
    description: If true, the job passes although the change lacks a benchmark of its base. A crash may look the same.
    default: "false"
  bencher-json:
    description: A file to which the results are written in the JSON format of Bencher.
    default: ""
  action-json:
    description: A file to which the results are written in the JSON format of github-action-benchmark.
    default: ""
outputs:
  verdict:
    description: One of "regressed", "improved", "unchanged", "insufficient", or "new" if there is nothing to compare with.
    value: ${{ steps.gate.outputs.verdict }}
runs:
  using: composite
  steps:
    - name: Install a Node for ringbench
      shell: bash
      run: |
        # It stays off the PATH, so that the build and the benchmark use the job's own Node.
        cd "$RUNNER_TEMP"
        [ ! -x ringbench-node ] || exit 0
        node=$(npx --yes --allow-scripts=node -p node@26 node -p process.execPath)
        ln -sf "$node" ringbench-node
    - name: Install ringbench
      shell: bash
      env:
        BENCHMARK: ${{ inputs.benchmark }}
      run: |
        cd "$GITHUB_ACTION_PATH"
        # In a checkout of ringbench itself, keep the installed packages: the job needs them all.
        # Only an earlier step's installation without engines may have to be replaced.
        slim=node_modules/.without-engines
        if [ -d node_modules ] && { [ -n "$BENCHMARK" ] || [ ! -e $slim ]; }; then exit 0; fi
        quiet="--omit=dev --no-audit --no-fund"
        # A benchmark of your own needs none of the native engines, which are optional packages.
        [ -z "$BENCHMARK" ] || quiet="$quiet --omit=optional"
        npm ci $quiet --ignore-scripts
        [ -z "$BENCHMARK" ] || touch $slim
    - name: Build the drivers
      shell: bash
      env:
        DRIVERS: ${{ inputs.drivers }}
      run: |
        set -f
        [ -z "$DRIVERS" ] ||
          "$RUNNER_TEMP/ringbench-node" "$GITHUB_ACTION_PATH/bench/cli/main.ts" drivers build $DRIVERS
    - name: Measure and compare
      id: gate
      shell: bash
      env:
        BASE: ${{ inputs.base }}
        BEFORE: ${{ github.event.before }}
        GROUP_BASE: ${{ github.event.merge_group.base_sha }}
        DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
        BUILD: ${{ inputs.build }}
        COMMAND: ${{ inputs.command }}
        # An action cannot tell whether an input was given, so it compares `command` with its default.
        DEFAULT_COMMAND: engines --engines lsm --benchmarks fillrandom,readrandom --records 100000
        BENCHMARK: ${{ inputs.benchmark }}
        FORMAT: ${{ inputs.format }}
        RESULT_FILE: ${{ inputs.result-file }}
        SHARED: ${{ inputs.shared }}
        BENCHER_JSON: ${{ inputs.bencher-json }}
        ACTION_JSON: ${{ inputs.action-json }}
        METRICS: ${{ inputs.metrics }}
        RUNS: ${{ inputs.runs }}
        TOGETHER: ${{ inputs.together }}
        EXPLAIN: ${{ inputs.explain }}
        FAIL_ON: ${{ inputs.fail-on }}
        ALLOW_REMOVED: ${{ inputs.allow-removed }}
      run: |
        set -f
        if [ -n "$BENCHMARK" ] && [ -n "$COMMAND" ] && [ "$COMMAND" != "$DEFAULT_COMMAND" ]; then
          echo "::error::The inputs benchmark and command are both set. Keep benchmark for a shell command, or command for arguments to ringbench."
          exit 64
        fi
        if [ -z "$BASE" ]; then
          case "$GITHUB_EVENT_NAME $GITHUB_REF" in
            "push "*)
              # After a force push the previous commit is on no branch, so the clone may not have
              # it.
              if git cat-file -e "$BEFORE" 2>/dev/null; then BASE=$BEFORE; fi ;;
            "merge_group "*)
              # The base is the parent of the merge group, which a shallow checkout does not have.
              git cat-file -e "$GROUP_BASE" 2>/dev/null ||
                git fetch --quiet --no-tags --depth=1 origin "$GROUP_BASE" || true ;;
            *" refs/pull/"*/merge)
              # By default actions/checkout fetches only the merge commit, not its parents.
              git cat-file -e "$GITHUB_SHA^1" 2>/dev/null ||
                git fetch --quiet --no-tags --depth=2 origin "$GITHUB_SHA" || true ;;
          esac
        fi
        # Without a base, the gate uses the merge base with the default branch.
        [ -z "${DEFAULT_BRANCH:-}" ] || git remote set-head origin "$DEFAULT_BRANCH" 2>/dev/null || true
        set -- --base "$BASE" --fail-on "$FAIL_ON" --junit gate.xml
        [ -z "$RUNS" ] || set -- "$@" --runs "$RUNS"
        [ "$ALLOW_REMOVED" != true ] || set -- "$@" --allow-removed
        [ -z "$METRICS" ] || set -- "$@" --metrics "$METRICS"
        [ -z "$BUILD" ] || set -- "$@" --build "$BUILD"
        [ -z "$FORMAT" ] || set -- "$@" --format "$FORMAT"
        [ -z "$RESULT_FILE" ] || set -- "$@" --result-file "$RESULT_FILE"
        [ -z "$SHARED" ] || set -- "$@" --shared "$SHARED"
        [ -z "$BENCHER_JSON" ] || set -- "$@" --bencher-json "$BENCHER_JSON"
        [ -z "$ACTION_JSON" ] || set -- "$@" --action-json "$ACTION_JSON"
        if [ -n "$BENCHMARK" ]; then
          set -- "$@" --command "$BENCHMARK"
        else
          [ "$TOGETHER" != true ] || set -- "$@" --together
          [ "$EXPLAIN" = true ] || set -- "$@" --no-explain
          set -- "$@" -- $COMMAND
        fi
        # The build and the benchmark inherit this environment, and may read variables of these names.
        unset BASE BEFORE GROUP_BASE DEFAULT_BRANCH BUILD COMMAND DEFAULT_COMMAND BENCHMARK FORMAT \
          RESULT_FILE SHARED BENCHER_JSON ACTION_JSON METRICS RUNS TOGETHER EXPLAIN FAIL_ON \
          ALLOW_REMOVED
        # Outside a runner there is no private Node, so this step can be tried by itself.
        "${RUNNER_TEMP:+$RUNNER_TEMP/ringbench-}node" "$GITHUB_ACTION_PATH/bench/cli/main.ts" gate ab "$@"
    - name: Upload the flame graph
      if: ${{ !cancelled() && steps.gate.outputs.flame-graph != '' }}
      # The verdict must not depend on the upload.
      continue-on-error: true
      uses: actions/upload-artifact@v7
      with:
        name: flame-graph-${{ github.job }}-${{ strategy.job-index }}
        path: ${{ steps.gate.outputs.flame-graph }}
        overwrite: true
