# Runs sweep.yaml on three runners, and merges their journals. Save it in .github/workflows/ of a
# project that has ringbench in its package.json. The conditions are described in
# https://docs.github.com/en/actions/reference/workflows-and-actions/expressions
name: sweep
on: workflow_dispatch
permissions:
  contents: read
jobs:
  shard:
    runs-on: ubuntu-latest
    strategy:
      # By default, one failed shard would cancel the others.
      fail-fast: false
      matrix:
        shard: [1, 2, 3]
    steps:
      - uses: actions/checkout@v7
      # The runner's own Node is too old for ringbench.
      - uses: actions/setup-node@v6
        with:
          node-version: ^26.10
      - run: npm ci
      # With --no, npx never downloads a package of that name.
      - run: npx --no -- ringbench run sweep.yaml --shard "$SHARD/$SHARDS" --out "shards/$SHARD"
        env:
          SHARD: ${{ matrix.shard }}
          SHARDS: ${{ strategy.job-total }}
          # The name of a runner need not be unique.
          RINGBENCH_MACHINE: ${{ runner.name }} ${{ matrix.shard }} ${{ github.run_attempt }}
      # The journal of a failed shard may still have complete blocks.
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: shard-${{ matrix.shard }}
          path: shards/${{ matrix.shard }}/runs.jsonl
          # A job that is run again replaces its artifact.
          overwrite: true
  merge:
    needs: shard
    # The merge also runs if a shard has failed. It then lists what is missing, and fails too.
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v6
        with:
          node-version: ^26.10
      - run: npm ci
      - uses: actions/download-artifact@v8
        with:
          pattern: shard-*
          path: shards
      - run: npx --no -- ringbench run sweep.yaml --merge shards/* --out all
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: report
          path: all
          overwrite: true
