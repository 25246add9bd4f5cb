name: perf-gate
on: [pull_request, merge_group, workflow_dispatch]
permissions:
  contents: read
jobs:
  gate:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with:
          # Fetch the full history, because the gate needs the base commit.
          fetch-depth: 0
          submodules: recursive
      # {{setup}}
      - {{install}}
      - run: |
          # ringbench gets a Node of its own, which stays off the PATH of your build.
          GATE_NODE=$(npx --yes --allow-scripts=node -p node@26 node -p process.execPath)
          export GATE_NODE
          {{run}}
        working-directory: perf-gate
