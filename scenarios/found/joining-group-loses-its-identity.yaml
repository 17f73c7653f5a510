# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# Regression scenario for a bug that `kontiki fuzz` found. Failed checker: persisted-survives.
# A group that had not joined a cluster yet got a new incarnation at the next start if the host first removed another group.
name: joining-group-loses-its-identity
cluster: {groups: 3}
duration: 5s
timeline:
  - {at: 500ms, for: 1s, group: {name: g2, do: close, on: n3}}
  - {at: 600ms, for: 200ms, wipe: {on: n3, joins: true}}
  - {at: 700ms, for: 3s, partition: {on: n3}}
  - {at: 2s, for: 100ms, group: {name: g3, do: remove, on: n3}}
  - {at: 2500ms, for: 200ms, crash: n3}
