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
          # The gate needs the commit that it compares with.
          fetch-depth: 0
      # If your build needs more than npm, set it up here.
      - run: npm ci
        working-directory: perf-gate
      - run: npm run gate
        working-directory: perf-gate
