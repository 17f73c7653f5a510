# Fuzzes on three machines every night, and merges their results. Copy this file to .github/workflows/fuzz.yml in a
# project that depends on Kontiki. To use more machines, add numbers to `shard`.
name: fuzz
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
env:
  FUZZ_TIME: 10m
  # All shards need the same seed, and each night needs a new one.
  FUZZ_SEED: ${{ github.run_number }}

jobs:
  fuzz:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - run: >-
          npx --no-install kontiki fuzz --time "$FUZZ_TIME" --seed "$FUZZ_SEED"
          --shard ${{ matrix.shard }}/${{ strategy.job-total }} --json shard-${{ matrix.shard }}.json
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: shard-${{ matrix.shard }}
          path: shard-${{ matrix.shard }}.json
          overwrite: true

  merge:
    needs: fuzz
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - uses: actions/download-artifact@v8
        with:
          pattern: shard-*
          path: shards
          merge-multiple: true
      - run: npx --no-install kontiki merge shards/*.json --out found --junit fuzz.xml
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: fuzz-report
          path: |
            fuzz.xml
            found
          overwrite: true
