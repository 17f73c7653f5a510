import type { Mutant } from '../../lab/kontiki-tests/zoo/mutant.ts';
import { mutants } from '../../lab/kontiki-tests/zoo/mutants.ts';

/** For each scenario in `scenarios/found`, the mutant that undoes its fix: one of the zoo, or an edit of the build. */
const reversals: Readonly<Record<string, string | readonly [file: string, find: string, plant: string]>> = {
  'apply-outlasts-its-node': [
    'lab/worlds/world/simulated/successive-observers.js',
    'latest === observer',
    'true',
  ],
  'bootstrap-loses-its-first-entry': [
    'src/raft/membership/bootstrap.js',
    '(!lostEntries && votedFor',
    '(false && votedFor',
  ],
  'client-dials-before-a-member-listens': [
    'lab/worlds/world/simulated/network/dial.js',
    '?? address.replace(',
    '?? address ?? address.replace(',
  ],
  'check-behind-a-slow-state': [
    'lab/scenarios/features/upgrades/divergence.js',
    'BACKLOG_COMMANDS = 20',
    'BACKLOG_COMMANDS = 0',
  ],
  'close-during-a-state-repair': ['src/node/runtime/lifecycle.js', 'this.#parts.consistency.end();', ''],
  'closing-leader-reopened': 'closing-leader-cannot-be-reopened',
  'compaction-during-a-load': [
    'src/raft/replication/replication.js',
    '(from > state.log.floorIndex &&',
    '(true &&',
  ],
  'deposed-leader-wins-again': ['src/raft/election/check-quorum.js', 'if (isAnsweredLate &&', 'if (false &&'],
  'due-snapshot-lost-at-restart': ['src/node/snapshots/snapshot-taker.js', 'this.#count(at, 0);', ';'],
  'host-keeps-a-rolled-back-log': [
    'lab/scenarios/features/hosts/host-checks.js',
    "hasFault(scenario, 'old-volume') &&",
    'false &&',
  ],
  'expired-calls-fill-the-queue': ['src/node/proposals/proposal-queue.js', 'list.forgetSettled();', ';'],
  'heir-misses-its-announcement': ['src/node/leadership/fitness-reports.js', '|| hasTransferEnded', ''],
  'idle-leader-wakes-in-the-past': ['src/node/runtime/replica.js', 'core.tick(this.#now(core));', ';'],
  'job-in-a-full-store': [
    'lab/scenarios/features/service/job-workload.js',
    "error.reason !== 'store-full'",
    'true',
  ],
  'preferred-leader-fails-late': [
    'lab/scenarios/features/progress/lasting-faults.js',
    'led.length === 0',
    'true',
  ],
  'received-snapshot-goes-missing': [
    'lab/worlds/world/cluster.js',
    'this.lostSnapshots.explains(machine, error)',
    'false',
  ],
  'received-snapshot-of-a-service-goes-missing': [
    'lab/scenarios/features/service/data-losses.js',
    'cluster.lostSnapshots.explains(id, error)',
    'false',
  ],
  'removed-member-returns-for-a-restore': [
    'lab/scenarios/features/service/services.js',
    '!this.#instances.includes(one)',
    'one.boot !== null && !this.#instances.includes(one)',
  ],
  'learner-lags-behind-the-load': [
    'lab/scenarios/features/upgrades/rollout.js',
    'isPaused = learners.length > 0',
    'isPaused = false',
  ],
  'long-query-stays-with-its-leader': [
    'lab/scenarios/features/calls/silent-leader.js',
    '= hasJustAnswered &&',
    '= false &&',
  ],
  'moved-group-meets-old-rot': [
    'lab/worlds/checkers/durability/persisted-survives.js',
    ' && !world.keepsDisk',
    '',
  ],
  'late-commands-fill-the-log': ['src/node/proposals/gate-rules.js', '? urgency : 0', '? urgency : urgency'],
  'late-heartbeat-blocks-bootstrap': [
    'src/node/membership/cluster-startup.js',
    'settings.releasedBy.set(clusterId, coordinator);',
    ';',
  ],
  'leader-loses-its-snapshot-file': [
    'src/node/runtime/effect-runner.js',
    'this.#replaceIfLost(snapshot, error, takenBefore)',
    'Promise.resolve()',
  ],
  'lost-leader-event': 'lost-leader-is-not-reported',
  'one-follower-knows-the-rollback': 'rollback-stays-with-a-follower',
  'only-the-isolated-replica-is-current': [
    'lab/scenarios/features/upgrades/divergence.js',
    '!hasSuccessor',
    'false',
  ],
  'plain-address-needs-a-slot': [
    'src/transport/tcp/dial.js',
    "target.id === '' || target.id ===",
    'target.id ===',
  ],
  'session-expires-after-a-slow-election': [
    'src/node/sessions/leader-time.js',
    'table.timeStepMaxMs / 2',
    'Infinity',
  ],
  'session-needs-a-longer-timeout': [
    'src/client/managed-session.js',
    'Math.max(timeoutMs, proposal.timeoutMs)',
    'timeoutMs',
  ],
  'sole-voter-wakes': 'sole-voter-steps-down-after-waking',
  'subscription-never-starts': [
    'src/node/reads/read-queue.js',
    'Math.min(2 * (timeoutMs ?? 500), BARRIER_TIMEOUT_MAX_MS)',
    'undefined',
  ],
  'tight-disk-fills-late': [
    'lab/scenarios/features/progress/lasting-faults.js',
    '!leavesTightDisk(one, leaderships[at - 1])',
    'true',
  ],
  'transfer-names-a-later-leader': 'transfer-names-a-later-leader',
};

export const revertedFixes: ReadonlyMap<string, Mutant | undefined> = new Map(
  Object.entries(reversals).map(([name, reversal]) => {
    if (typeof reversal === 'string') return [name, mutants.find((one) => one.name === reversal)];
    const [file, find, plant] = reversal;
    return [
      name,
      { name, description: 'Undoes a fix.', source: 'scenarios/found', file, edits: [{ find, plant }] },
    ];
  }),
);
