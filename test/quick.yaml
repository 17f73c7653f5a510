# The layers of `npm run quick`. A change to a file that a layer `owns` runs that layer's `tests`.
#
# Each entry is a file or a folder, and a folder stands for its tests except `*.long.test.ts`. An entry that matches
# nothing fails `npm run quick` and `npm test`, and so does a file of src, lab or cli that no layer owns.
#
# A layer's tests cover the promises in its comment, in about 15 processor seconds at most.

# Elections, replication, commitment, membership and reads are safe, section by section of the paper.
raft:
  owns: [src/raft, src/raft-api, test/raft, test/raft-api]
  tests:
    - test/raft-api/inputs.test.ts
    - test/raft-api/misuse.test.ts
    - test/raft/admission.test.ts
    - test/raft/election
    - test/raft/log/applying.test.ts
    - test/raft/log/compaction.test.ts
    - test/raft/log/entry-codec.test.ts
    - test/raft/log/log.test.ts
    - test/raft/log/promises.test.ts
    - test/raft/membership/counted-once.test.ts
    - test/raft/membership/membership-hazards.test.ts
    - test/raft/membership/membership.test.ts
    - test/raft/membership/newcomers.test.ts
    - test/raft/membership/quorum.test.ts
    - test/raft/option-validation.test.ts
    - test/raft/paper
    - test/raft/quiescence.test.ts
    - test/raft/reads
    - test/raft/replication
    - test/raft/start.test.ts
    - test/raft/time.test.ts
    - test/raft/traces.test.ts

# Clocks, timers, locks, disks and slices of work behave as their interfaces say.
platform:
  owns: [src/platform, test/platform]
  tests:
    - test/platform/backoff.test.ts
    - test/platform/database.test.ts
    - test/platform/file-names.test.ts
    - test/platform/free-space.test.ts
    - test/platform/level-tables.test.ts
    - test/platform/message-stream.test.ts
    - test/platform/node-clock.test.ts
    - test/platform/node-disk.test.ts
    - test/platform/node-lock.test.ts
    - test/platform/node-random.test.ts
    - test/platform/node-work.test.ts
    - test/platform/on-abort.test.ts
    - test/platform/slices.test.ts
    - test/platform/thrown-value.test.ts
    - test/platform/timer.test.ts
    - test/platform/utf8-text.test.ts
    - test/platform/windows-disk.test.ts

# Acknowledged entries and votes survive a crash, damage is detected, and released formats open.
storage:
  owns: [src/storage, src/storage-api, test/storage]
  tests:
    - test/storage/disk/backends/segment-scan.test.ts
    - test/storage/disk/environment-faults.test.ts
    - test/storage/disk/format
    - test/storage/disk/log/bounds.test.ts
    - test/storage/disk/log/compaction.test.ts
    - test/storage/disk/log/scrub.test.ts
    - test/storage/disk/lost-vote.test.ts
    - test/storage/disk/metadata
    - test/storage/disk/recovery/covered-holes.test.ts
    - test/storage/disk/recovery/recover-holes.test.ts
    - test/storage/disk/recovery/wipe-crash.test.ts
    - test/storage/disk/refusals.test.ts
    - test/storage/disk/snapshots
    - test/storage/disk/space-watch.test.ts
    - test/storage/golden.test.ts
    - test/storage/memory-snapshots.test.ts
    - test/storage/replaced-files.test.ts

# Messages arrive intact, connections recover, TLS admits only trusted peers, and released frames decode.
transport:
  owns: [src/transport, test/transport]
  tests:
    - test/promises/upgrade/frames.test.ts
    - test/transport/address.test.ts
    - test/transport/client-multiplexer.test.ts
    - test/transport/frame.test.ts
    - test/transport/handshake.test.ts
    - test/transport/memory.test.ts
    - test/transport/peer-table.test.ts
    - test/transport/tcp/dead-connections.test.ts
    - test/transport/tcp/dial.test.ts
    - test/transport/tcp/faults.test.ts
    - test/transport/tcp/handshake.test.ts
    - test/transport/tcp/lanes.test.ts
    - test/transport/tcp/peer-lost.test.ts
    - test/transport/tcp/peers.test.ts
    - test/transport/tcp/slow-tls.test.ts
    - test/transport/tcp/tls.test.ts
    - test/transport/wire

# Commands, session records and client messages keep their bytes, and each metric is catalogued.
common:
  owns: [src/common, src/metrics, src/tooling, test/common, test/memory, test/metrics, test/tooling]
  tests:
    - test/common
    - test/memory
    - test/metrics
    - test/tooling

# A command commits once, reads are current, and a replica restarts, takes snapshots and reports its readiness.
node:
  owns: [src/node, src/index.ts, test/node, test/admin]
  tests:
    - test/admin/calls.test.ts
    - test/node/event-loop/applier.test.ts
    - test/node/lifecycle/boot.test.ts
    - test/node/cluster/damaged-members.test.ts
    - test/node/cluster/joining.test.ts
    - test/node/consistency/repair.test.ts
    - test/node/errors/error-reasons.test.ts
    - test/node/forwarding
    - test/node/negotiation
    - test/node/errors/options.test.ts
    - test/node/persistence/records.test.ts
    - test/node/raft-node.test.ts
    - test/node/lifecycle/ready.test.ts
    - test/node/requests/membership-requests.test.ts
    - test/node/requests/pending-requests.test.ts
    - test/node/requests/proposal-queue.test.ts
    - test/node/requests/read-round-trips.test.ts
    - test/node/requests/signals.test.ts
    - test/node/lifecycle/restart.test.ts
    - test/node/sessions/client-session.test.ts
    - test/node/sessions/retry-while-unknown.test.ts
    - test/node/sessions/sessions.test.ts
    - test/node/snapshots/snapshots.test.ts
    - test/node/storage/log-repair.test.ts
    - test/node/storage/repairer.test.ts
    - test/node/time/timed-state.test.ts
    - test/node/versions/activation.test.ts
    - test/node/lifecycle/while-leader.test.ts

# A client finds the leader, retries a command without repeating its effect, and never reads backwards.
client:
  owns: [src/client, test/client]
  tests:
    - test/client/client.test.ts
    - test/client/cluster-change.test.ts
    - test/client/cluster-view.test.ts
    - test/client/dispatcher.test.ts
    - test/client/loaded-modules.test.ts
    - test/client/monotonic-reads.test.ts
    - test/client/over-tcp.test.ts
    - test/client/placement-health.test.ts
    - test/client/placement-plans.test.ts
    - test/client/refusals.test.ts
    - test/client/session-window.test.ts
    - test/client/silent-leader.test.ts
    - test/client/subscriptions.test.ts

# Groups share a storage and a transport without affecting each other, and survive a restart.
host:
  owns: [src/host, test/host]
  tests:
    - test/host/storage/damage.test.ts
    - test/host/placement/drain-unready.test.ts
    - test/host/group-factory.test.ts
    - test/host/group-names.test.ts
    - test/host/group-registry.test.ts
    - test/host/quiescence/host-heartbeat.test.ts
    - test/host/load/many-groups.test.ts
    - test/host/quiescence/quiescence-checks.test.ts
    - test/host/raft-host.test.ts
    - test/host/load/releasing.test.ts
    - test/host/reporting.test.ts
    - test/host/storage/restart.test.ts
    - test/host/shared-parts.test.ts
    - test/host/storage/storage-cleanup.test.ts
    - test/host/storage/storage-isolation.test.ts
    - test/host/subscriptions.test.ts
    - test/host/versions.test.ts

# A defined state machine undoes a refusal, applies a retry once, and keeps its stored formats.
definition:
  owns: [src/definition, test/definition]
  tests:
    - test/definition

# Keys keep their revisions, a lock has one holder, and a lost lease is reported.
coordination:
  owns: [src/coordination, test/coordination]
  tests:
    - test/coordination/conveniences.test.ts
    - test/coordination/formats.test.ts
    - test/coordination/job-format.test.ts
    - test/coordination/key-value.test.ts
    - test/coordination/lease-loss.test.ts
    - test/coordination/limits.test.ts
    - test/coordination/machine.test.ts
    - test/coordination/mirror.test.ts
    - test/coordination/paused-holders.test.ts
    - test/coordination/schedule-spelling.test.ts
    - test/coordination/signals.test.ts

# SQL is deterministic and atomic, migrations apply once, and a restart applies nothing twice.
sqlite:
  owns: [src/sqlite, test/sqlite]
  tests:
    - test/service/start.test.ts
    - test/sqlite/commands.test.ts
    - test/sqlite/database/bytecode.test.ts
    - test/sqlite/database/transactions/failed-statement.test.ts
    - test/sqlite/database/machine.test.ts
    - test/sqlite/database/reads.test.ts
    - test/sqlite/database/statements.test.ts
    - test/sqlite/array-statement.test.ts
    - test/sqlite/migrations.test.ts
    - test/sqlite/migrations/comparison.test.ts
    - test/sqlite/migrations/edit-effect.test.ts
    - test/sqlite/migrations/folders.test.ts
    - test/sqlite/node.test.ts
    - test/sqlite/scripts.test.ts
    - test/sqlite/second-rules-formats.test.ts
    - test/sqlite/second-rules.test.ts

# The state in LevelDB matches the log after a restart.
level:
  owns: [src/level, test/level]
  tests:
    - test/level

# Metrics are exported with their names and values.
adapters:
  owns: [src/adapters, monitoring, test/adapters]
  tests:
    - test/adapters/host-totals.test.ts
    - test/adapters/monitoring.test.ts
    - test/adapters/prom-client.test.ts
    - test/adapters/prometheus-text.test.ts

# `start()` serves keys, locks and SQL, keeps its data, and its probes report the truth.
service:
  owns: [src/service, test/service]
  tests:
    - test/service/archive
    - test/service/backup
    - test/service/client-certificate.test.ts
    - test/service/imports.test.ts
    - test/service/monitoring.test.ts
    - test/service/settings.test.ts
    - test/service/start.test.ts
    - test/service/stopped-groups.test.ts
    - test/service/storage.test.ts
    - test/service/typed-settings.test.ts

# A process has one shared service, a stream releases its watch, and a page notices a failure and reconnects.
web:
  owns: [src/web, src/browser, test/web]
  tests:
    - test/web/event-stream.test.ts
    - test/web/live-endpoint.test.ts
    - test/web/live-value.test.ts
    - test/web/shared-service.test.ts

# Commands refuse bad input, guard the quorum, and exit with the code that matches their result.
cli:
  owns: [cli, test/cli]
  tests:
    - test/cli/failure-output.test.ts
    - test/cli/lab/starting
    - test/cli/operate/cluster
    - test/cli/operate/console/server.test.ts
    - test/cli/operate/coordination
    - test/cli/operate/offline/offline.test.ts
    - test/cli/program.test.ts

# A seed determines its run, and each checker rejects a bad history.
lab:
  owns: [lab, scenarios, schema, test/lab]
  tests:
    - test/lab/checkers/checker-set.test.ts
    - test/lab/checkers/coordination.test.ts
    - test/lab/checkers/durability
    - test/lab/checkers/history/exactly-once.test.ts
    - test/lab/checkers/history/linearizability.test.ts
    - test/lab/checkers/history/monotonic-reads.test.ts
    - test/lab/checkers/liveness
    - test/lab/checkers/premises.test.ts
    - test/lab/checkers/raft
    - test/lab/faults
    - test/lab/history
    - test/lab/sandbox
    - test/lab/scenario/json-schema.test.ts
    - test/lab/scenario/shipped-scenarios.test.ts
    - test/lab/scenario/values
    - test/lab/sockets/sockets.test.ts
    - test/lab/under-faults/nondeterminism.test.ts
    - test/lab/workload
    - test/lab/world/simulated/determinism.test.ts
    - test/lab/world/simulated/disk/disk.test.ts
    - test/lab/world/simulated/engine/simulation.test.ts
    - test/lab/world/simulated/network/network.test.ts
    - test/lab/zoo.test.ts

# The state machines of the examples give the right results.
examples:
  owns: [examples, test/examples]
  tests:
    - test/examples/kv-store.test.ts
    - test/examples/orders.test.ts
    - test/examples/service-containers.test.ts

# The contributors' tools and the benchmarks report what they have measured.
tools:
  owns: [tools, bench, test/tools, test/bench, test/quick.yaml]
  tests:
    - test/bench
    - test/lab/zoo.test.ts
    - test/tools/line-coverage.test.ts
    - test/tools/mutants.test.ts
    - test/tools/quick.test.ts

# Links resolve, and the reference is complete.
docs:
  owns: [docs, README.md, CONTRIBUTING.md]
  tests:
    - test/docs.test.ts
