# yaml-language-server: $schema=../schema/scenario.schema.json
#
# The leader is paused, and the network becomes a ring for the rest of the run: each replica reaches only its two
# neighbours, which is just a quorum. The paused leader's neighbours are now the ends of a chain and reach too few
# replicas, so one in the middle must lead. Later the old leader resumes. It and one other replica cannot reach the new
# leader, only each other and one follower each, so they keep requesting votes. They must never depose a working leader.
#
# The order matters. If the ring came first, only the leader's neighbours would hold its last entries, and no election
# could succeed without it: those two lack a quorum, and the others are refused for their outdated logs (paper 5.4.1).
name: ring
description: Each of five replicas permanently reaches only its two neighbours; a stable leader emerges.

cluster:
  replicas: 5
  snapshots: {entries: 500, keep-entries: 200}

workload:
  clients: 5
  operations-per-second: 60

duration: 50s

timeline:
  - at: 5s
    for: 15s
    pause: leader
  - at: 5100ms
    partition: ring

expect:
  settles-within: 6s
  unavailable-at-most: 8s
  recovery-within: 10s
