name: ci
on: [push, pull_request, merge_group]
permissions:
  contents: read
jobs:
  engine:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      # This also installs the Node version that runs the scripts.
      - run: npm ci
      - run: npm test
      - run: npm run bench
      - uses: actions/upload-artifact@v7
        with:
          name: report
          path: results
