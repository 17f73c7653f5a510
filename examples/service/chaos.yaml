# yaml-language-server: $schema=./node_modules/kontiki/schema/scenario.schema.json
#
# `npm run chaos` injects these faults into three real instances of server.mjs, while load.mjs uses them.
# In simulated time: npx kontiki run chaos.yaml --app faults.mjs
description: An instance is cut off and then crashes. Later, the leader is paused, and the next one is restarted.
duration: 30s

timeline:
  - {at: 2s, for: 6s, partition: n1}
  - {at: 7s, for: 2s, crash: n1}
  - {at: 16s, for: 4s, pause: leader}
  - {at: 24s, for: 1s, close: leader}

expect:
  unavailable-at-most: 8s
  recovery-within: 20s
