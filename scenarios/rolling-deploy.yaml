# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The first activation must be refused, because n3 still runs the old code.
# See docs/internals/lab-features.md#upgrades.
name: rolling-deploy
description: >-
  Replicas are upgraded one by one. The activation must wait for the last of them, and a replica that is rolled back afterwards must stop.
cluster:
  snapshots: {entries: 20, keep-entries: 5}
workload: {clients: 2, operations-per-second: 20}
duration: 5s
timeline:
  - {at: 200ms, upgrade: {on: n1, do: deploy, version: 2}}
  - {at: 600ms, upgrade: {on: n2, do: deploy, version: 2}}
  - {at: 1500ms, upgrade: {on: leader, do: activate, version: 2}}
  - {at: 2s, upgrade: {on: n3, do: deploy, version: 2}}
  - {at: 3s, upgrade: {on: leader, do: activate, version: 2}}
  - {at: 4s, upgrade: {on: one follower, do: deploy, version: 1}}
expect:
  unavailable-at-most: 6s
