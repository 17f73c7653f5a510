name: campaigns
on:
  schedule:
    - cron: '17 2 * * 0'
  workflow_dispatch:
permissions:
  contents: read

jobs:
  campaign:
    strategy:
      fail-fast: false
      matrix:
        name: [randomized, properties, fuzzer, clusters, comparison, sqlite, sql, service, damage, hosts, etcd, operations]
    runs-on: ubuntu-latest
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          # The rolling upgrades build the previous release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - if: matrix.name == 'etcd'
        run: sudo apt-get update && sudo apt-get install --yes etcd-server
      - run: npm ci
      - run: npm run campaign -- ${{ matrix.name }}
        env:
          # Each week has new seeds, and a repeated job has the same ones. A campaign counts upwards from this seed.
          KONTIKI_SEED: ${{ github.run_number }}0000
