import { type Aim, atDamage } from '../../generators/aims.ts';
import { pick } from '../../generators/families.ts';
import type { Feature } from '../contract.ts';

const readers = {
  clients: 8,
  'operations-per-second': 80,
  mix: { read: 8, write: 1, cas: 1 },
  'reads-at': 'each',
};

const atDamagedVoters: Aim = (random, document) => ({ ...atDamage(random, document), workload: readers });

/** A voter is demoted and promoted, and may then be wiped. */
const atChangingVoters: Aim = (random) => ({
  network: { latency: '10ms..30ms' },
  workload: readers,
  steps: [
    [600, null, { membership: { demote: 'n2' } }],
    [1_400, null, { membership: { promote: 'n2' } }],
    [2_100, 50, { [pick(random, ['wipe', 'crash'])]: 'n2' }],
  ],
});

/** Copies of requests and responses arrive after their leader was elected again, or their follower has restarted. */
const atLateRequests: Aim = (random) => ({
  workload: readers,
  steps: [800, 1_800, 2_800].flatMap((at): ReturnType<Aim>['steps'] => [
    [at, 100, { network: { on: 'all', latency: '1ms..600ms', duplicate: '100%' } }],
    ...(random.chance(500)
      ? ([[at + 100, 10, { crash: 'one follower' }]] as const)
      : ([
          [at + 110, null, { 'transfer-leadership': 'n2' }],
          [at + 220, null, { 'transfer-leadership': 'n1' }],
        ] as const)),
  ]),
});

/** Clients read from the follower beside them, until that follower fails. */
const atNearbyMembers: Aim = (random) => ({
  network: { latency: '1ms..20ms', regions: [['n1'], ['n2']] },
  workload: { ...readers, clients: 3, outside: 'all', reads: 'linearizable' },
  duration: 5,
  steps: [
    [random.integer(3_000, 4_000), 600, { [pick(random, ['pause', 'crash', 'partition'])]: 'one follower' }],
  ],
});

const counting = 'return isQuorum(currentConfiguration(state), (voter) => {';

/** Linearizable reads on members other than the leader. */
export const readsFeature: Feature = {
  name: 'reads',
  focusPerMille: 50,
  aim: (random, document) =>
    pick(random, [atDamagedVoters, atChangingVoters, atLateRequests, atNearbyMembers])(random, document),
  situations: {
    'src/raft/reads/read-index.js': {
      'a request completes its own quorum': [
        'if (proven || isConfirmedWithRequester(state, read))',
        '!proven',
      ],
      'a learner requests a read': [
        counting,
        'currentConfiguration(state).learners.some((one) => sameMember(one, asker))',
      ],
      'a request is counted in a joint configuration': [
        counting,
        'currentConfiguration(state).outgoing.length > 0',
      ],
      'a member with a damaged log requests a read': ['state.asked = { readId,', 'state.hardState.missing'],
      'a member has several requests in flight': ['state.asked = { readId,', 'earlier.length > 0'],
      'the leader holds several requests of one member': [
        'state.reads.push({ readId, asker: from,',
        'held.length > 0',
      ],
    },
    'src/client/nearby-member.js': {
      'a client reads from a nearby follower': ['return this.#chosen;', 'this.#chosen'],
      'a client gives up its nearby follower': ['const chosen = this.#chosen;', 'this.#chosen'],
    },
  },
};
