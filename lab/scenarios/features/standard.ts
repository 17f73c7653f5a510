import {
  atClients,
  atDamage,
  atLongConflicts,
  atMembership,
  atRaft,
  atRequestLimits,
} from '../generators/aims.ts';
import { hasStep } from '../generators/document.ts';
import { withDamage } from '../generators/generate-damage.ts';
import { withDivergence } from '../generators/generate-divergence.ts';
import { withSmallLimits } from '../generators/generate-limits.ts';
import type { Feature } from './contract.ts';

/** The features of the standard workload and faults. `generateScenario` draws them itself. */
export const standardFeatures: readonly Feature[] = [
  {
    name: 'raft',
    focusPerMille: 65,
    aim: atRaft,
    situations: {
      'src/raft/election/election.js': {
        "a vote is withheld for a leader's sake": 'if (mustWithholdVote && !message.leadershipTransfer)',
        'a second candidate asks for a vote that is given': [
          'if (!canVote || !isCandidateUpToDate(state, message))',
          '!canVote',
        ],
        'a vote is refused to an outdated log': [
          'if (!canVote || !isCandidateUpToDate(state, message))',
          'canVote',
        ],
      },
      'src/raft/election/leadership-transfer.js': {
        'a transfer waits for its target to catch up': [
          'if (leadershipTransfer.sent || target.matchIndex <',
          '!leadershipTransfer.sent',
        ],
      },
      'src/raft/replication/append-entries.js': {
        'an append is accepted in part': ['if (accepted < message.entries.length)', 'accepted > 0'],
        'an append begins below the compacted log': [
          'return prevLogIndex < log.floorIndex',
          'prevLogIndex < log.floorIndex',
        ],
        'the leader has committed beyond what was compared': [
          'advanceCommitIndex(context, leaderCommit <',
          'leaderCommit > verifiedIndex && context.state.log.lastIndex > verifiedIndex',
        ],
      },
      'src/raft/reads/read-index.js': {
        'a read waits for the first entry of the term': [
          'if (state.commitIndex < state.termStartIndex)',
          'state.reads.length > 0',
        ],
        'one round confirms some waiting reads and not others': [
          'state.reads = waiting;',
          'waiting.length > 0 && waiting.length < state.reads.length',
        ],
        "a follower's pending read outlives its leader": [
          'if (leader === null || last === undefined)',
          'state.asked !== null && last !== undefined',
        ],
      },
      'src/raft/replication/snapshot-receive.js': {
        'a snapshot arrives that is no longer needed': 'acknowledgement.appendOwed = true;\n        return;',
        'a snapshot transfer is abandoned halfway': "kind: 'abandon-snapshot'",
        'a snapshot replaces a conflicting log': ['if (!logMatches)', 'state.log.lastIndex >= index'],
      },
      'src/node/base/pending-requests.js': {
        'proposals of two terms wait at one index': 'if (earlier !== undefined)',
        'a restore skips a pending proposal': [
          'const why = `this replica restored',
          '[...this.#byIndex.keys()].some((index) => index <= last.index)',
        ],
      },
    },
  },
  {
    name: 'sessions',
    isUsed: ({ workload }) => 'sessions' in workload,
    situations: {
      'src/node/sessions/session-table.js': {
        'a command is applied in a session': '#command(index, record) {',
        'a retry gets the stored result': 'this.#counts.repeated += 1;',
        'a retry finds its result dropped': 'if (bytes === null)',
        'a command finds its session gone': [
          'const { id, sequence, lowestUnanswered, command } = record;',
          '!this.#find(record.id)',
        ],
        'a session with results is evicted': ['this.#remove(oldest);', 'oldest.results.size > 0'],
        'a session with results expires': 'this.#counts.expired += 1;',
        'results are restored from a snapshot': 'all.push(result);',
      },
    },
  },
  {
    name: 'leases',
    isUsed: ({ workload }) => workload.reads === 'lease',
    situations: {
      'src/raft/reads/read-index.js': {
        'a lease serves a read': ['const waiting = [];', 'byLease'],
        'a lease read finds no valid lease': [
          'const waiting = [];',
          '!byLease && state.reads.some(({ lease }) => lease)',
        ],
        'lease reads and others wait together': [
          'const waiting = [];',
          'byLease && state.reads.some(({ lease }) => !lease)',
        ],
        'a lease read follows a leadership transfer': [
          'const waiting = [];',
          'state.leaseForfeited && state.reads.some(({ lease }) => lease)',
        ],
      },
    },
  },
  {
    name: 'membership',
    isUsed: (document) => hasStep(document, 'membership'),
    focusPerMille: 50,
    aim: atMembership,
    situations: {
      'src/raft/membership/active-change.js': {
        'a requested change takes a step': ['function enterPhase(', '!change.automatic'],
        'a new leader completes a joint change': 'else if (mayAppend)',
        'a change is aborted halfway': 'const old = isJoint(configuration)',
        'a leader commits its own removal': 'if (!isMember(configuration, state.self))',
      },
      'src/raft/replication/append-entries.js': {
        'an uncommitted configuration is truncated': [
          'truncateFrom(context, index);',
          'state.configurations.at(-1).index >= index',
        ],
      },
      'src/raft/election/election.js': {
        'a joint configuration elects a leader': [
          'if (!won)',
          'currentConfiguration(state).outgoing.length > 0',
        ],
      },
    },
  },
  {
    name: 'clients',
    isUsed: ({ workload }) => 'outside' in workload,
    focusPerMille: 15,
    aim: atClients,
    situations: {
      'src/client/client-call.js': {
        'a call succeeds': 'onSucceeded(value) {',
      },
      'src/client/managed-session.js': {
        'a retry of unknown outcome finds its session gone': [
          'if (gone === null || this.outcomeUnknown)',
          'gone !== null',
        ],
        'a command moves to a new session': ['if (gone !== null)', '!this.outcomeUnknown'],
      },
      'src/client/dispatcher.js': {
        'commands and reads wait for a leader together': [
          'this.#waiting.add(call);',
          '[...this.#waiting].some((other) => other.constructor !== call.constructor)',
        ],
      },
      'src/node/reads/read-queue.js': {
        'a local read reaches a replica that is behind': 'if (appliedIndex < appliedIndexMin)',
      },
    },
  },
];

export const damageFeature: Feature = {
  name: 'damage',
  generate: withDamage,
  isUsed: ({ timeline }) => timeline.some(({ fault }) => 'rot' in Object(fault.disk)),
  focusPerMille: 30,
  aim: atDamage,
  situations: {
    'lab/worlds/world/cluster.js': {
      'stored data is damaged': "kind: 'rotted'",
    },
    'src/node/repair/repairer.js': {
      'a peer supplies lost entries': 'if (bytes <= this.#writableBytes())',
      'a peer lacks the lost entries': 'if (!answer.held)',
    },
    'src/raft/replication/append-entries.js': {
      'an append arrives during a repair': 'if (state.repairing && goesPastEnd(state, message))',
    },
    'src/storage/disk/recovery/quarantine.js': {
      'a storage is quarantined': 'export async function quarantineStorage(',
    },
  },
};

export const limitsFeature: Feature = {
  name: 'limits',
  generate: withSmallLimits,
  isUsed: ({ cluster }) => 'options' in cluster,
  focusPerMille: 15,
  aim: atRequestLimits,
  situations: {
    'src/node/proposals/proposal-queue.js': {
      'the limit of pending proposals is reached': "return new Overloaded('pending-requests'",
      'some batches of a turn are accepted and the rest refused': [
        'if (!result.accepted)',
        'proposals !== queued',
      ],
    },
    'src/node/reads/read-queue.js': {
      'the limit of pending reads is reached': "return new Overloaded('pending-requests'",
    },
  },
};

export const divergenceFeature: Feature = {
  name: 'divergence',
  generate: withDivergence,
  isUsed: ({ timeline }) => timeline.some(({ fault }) => Number(fault.burst) >= 150),
  // This feature's runs are too expensive to be drawn with every other feature.
  excludes: 'all',
  aim: atLongConflicts,
  focusPerMille: 25,
  situations: {
    'src/raft/replication/append-entries.js': {
      'a hundred entries are truncated': [
        'truncateFrom(context, index);',
        'state.log.lastIndex - index >= 100',
      ],
    },
  },
};
