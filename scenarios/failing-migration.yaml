# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The migration fails on most states, and each trial blocks the leader for longer than an election timeout.
# See docs/internals/lab-features.md#upgrades.
name: failing-migration
description: >-
  A migration is tried while commands and timers keep changing the data. A failed trial must stop no replica and cause no election.
cluster:
  election-timeout: 150ms..300ms
  heartbeat: 30ms
  snapshots: {entries: 20, keep-entries: 5}
  persistence: {}
  hooks:
    digest: true
    migration: {fails: 80%, takes: 350ms..450ms, blocks: true}
    refused-timers: 30%
workload: {clients: 2, operations-per-second: 20}
duration: 4s
timeline:
  - {at: 200ms, upgrade: {on: all, do: deploy, version: 2}}
  - {at: 1500ms, upgrade: {on: leader, do: dry-run, version: 2}}
  - {at: 2300ms, upgrade: {on: leader, do: activate, version: 2}}
  - {at: 3100ms, upgrade: {on: leader, do: activate, version: 2}}
expect:
  unavailable-at-most: 3s
