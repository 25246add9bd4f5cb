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
      - run: npm ci
        working-directory: perf-gate
      - run: |
          {{run}}
        working-directory: perf-gate
