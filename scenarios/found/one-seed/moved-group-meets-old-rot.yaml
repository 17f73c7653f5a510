# yaml-language-server: $schema=../../../schema/scenario.schema.json
#
# A group returns to a host whose shared log has bit rot. The lab once forgot that rot when the group left. The crash comes
# after the new replica has stored a term, and before its first entry, so the damage may be its own. Seed 1 has that timing.
name: moved-group-meets-old-rot
cluster:
  replicas: 3
  groups: 3
  election-timeout: 1s..2s
workload: {clients: 1, operations-per-second: 2, keys: 1}
expect:
  recovery-within: 30s
duration: 5s
timeline:
  - {at: 1500ms, disk: {on: n1, rot: blocks, places: 30}}
  - {at: 1501ms, for: 199ms, group: {name: g3, on: n1, do: remove}}
  - {at: 1600ms, for: 3s, network: {on: n1, latency: 300ms}}
  - {at: 3400ms, for: 10ms, crash: n1}
