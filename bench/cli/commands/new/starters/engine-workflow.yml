name: ci
on: [push, pull_request, merge_group]
permissions:
  contents: read
jobs:
  engine:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - run: npm ci
      # The runner's own Node is too old for ringbench, so npx provides another for these steps.
      - run: npx --yes --allow-scripts=node -p node@26 npm test
      - run: npx --yes --allow-scripts=node -p node@26 npm run bench
      - uses: actions/upload-artifact@v7
        with:
          name: report
          path: results
