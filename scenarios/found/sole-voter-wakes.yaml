# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# The only voter of a group started its CheckQuorum timer when it woke from quiescence. It has no peer that could acknowledge a
# heartbeat, so it stepped down one election timeout after each wake.
name: sole-voter-wakes
description: The only voter of a hosted group stays its leader when the group wakes.

cluster: {replicas: 1, groups: 2, election-timeout: 150ms..300ms, heartbeat: 30ms, failover: {crashes-reported: 0%}}
workload: {clients: 1, operations-per-second: 2, timeout: 300ms}
duration: 8s
