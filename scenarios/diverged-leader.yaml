# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The leader has no special weight in a comparison. It is repaired at the end of the run.
# See docs/internals/lab-features.md#upgrades.
name: diverged-leader
description: >-
  The state of the leader is changed from outside. A check must blame and isolate the leader, and a repair must restore agreement.
cluster:
  hooks: {digest: true}
workload: {clients: 2, operations-per-second: 20}
duration: 3s
timeline:
  - {at: 500ms, consistency: {on: leader, do: corrupt}}
  - {at: 1s, consistency: {on: one follower, do: check}}
expect:
  unavailable-at-most: 4s
