# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The fault-free run that the other scenarios are compared with. It has three replicas and one leader. Any
# latency or unavailability seen here is inherent, not caused by a fault.
name: baseline
description: No faults are injected, so one leader serves the entire run.

cluster:
  replicas: 3

workload:
  clients: 5
  operations-per-second: 100

duration: 30s

expect:
  # Even without faults, the lab checks that operations keep succeeding.
  unavailable-at-most: 500ms
  recovery-within: 2s
