# yaml-language-server: $schema=../../schema/scenario.schema.json
#
# A program closed a group's leader and opened the group again without awaiting `close`. The host refused that as "already open"
# for as long as the leader was transferring its leadership, although it waited for a closing follower.
name: closing-leader-reopened
description: A group is opened again while its closed leader is still transferring its leadership.

cluster: {groups: 2, failover: {crashes-reported: 0%}}
workload: {clients: 1, operations-per-second: 5}
duration: 2s

timeline:
  - at: 1s
    for: 1ms
    group: {name: g2, do: close, on: n2}
