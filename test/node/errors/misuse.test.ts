import { afterEach, describe, expect, it } from 'vitest';
import { InvalidOptions, RaftNode, snapshotPolicy } from '../../../src/index.ts';
import { COMMAND_BYTES_MAX, resolveRaftOptions } from '../../../src/node/options.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import { fileStorage, memoryStorage, type Storage, StorageRefused } from '../../../src/storage/index.ts';
import { memoryNetwork, TransportFailed, tcpTransport } from '../../../src/transport/index.ts';

// biome-ignore lint/suspicious/noExplicitAny: untyped JavaScript callers can pass anything.
type Anything = any;

const good = {
  id: 'n1',
  storage: memoryStorage(),
  transport: memoryNetwork().transport('n1'),
  stateMachine: { apply: (c: string) => c, query: (q: string) => q },
};

/** Returns the validation problems that `make` throws, or an empty list if it succeeds. */
function problemsOf(make: () => unknown): readonly string[] {
  try {
    make();
  } catch (error) {
    if (error instanceof InvalidOptions) return error.problems;
    if (error instanceof StorageRefused && error.reason === 'wrong-options') return listed(error);
    if (error instanceof TransportFailed) return listed(error);
    throw error;
  }
  return [];
}

function listed({ message }: Error): string[] {
  return message.split('\n').flatMap((line) => (/^\s*- /.test(line) ? [line.replace(/^\s*- /, '')] : []));
}

const stubs = (methods: readonly string[]): object =>
  Object.fromEntries(methods.map((method) => [method, () => {}]));
const open = (changes: object) => () => resolveRaftOptions({ ...good, ...changes } as Anything);
const core = (changes: object) => open({ raft: changes });
const tcp = (changes: object) => () => tcpTransport({ listen: '127.0.0.1:0', ...changes } as Anything);
const files = (changes: object) => () => fileStorage({ directory: 'somewhere', ...changes } as Anything);
const policy = (changes: object) => () => snapshotPolicy(changes as Anything);

/** Every numeric option, as [owner, factory, option name, minimum value]. */
const numbers: readonly [string, (changes: object) => () => unknown, string, number][] = [
  ...Object.entries(defaultRaftOptions).flatMap(([name, value]): [string, typeof core, string, number][] =>
    typeof value === 'number' ? [['raft', core, name, least(name)]] : [],
  ),
  ['open', open, 'requestTimeoutMs', 1],
  ['open', open, 'pendingRequestsMax', 1],
  ['open', open, 'commandBytesMax', 1],
  ['open', open, 'storageStallMs', 1],
  ['open', open, 'applyStallMs', 1],
  ['tcpTransport', tcp, 'queueBytesMax', 1],
  ['tcpTransport', tcp, 'frameBytesMax', 1],
  ['tcpTransport', tcp, 'handshakeTimeoutMs', 1],
  ['tcpTransport', tcp, 'keepAliveMs', 1],
  ['tcpTransport', (c) => tcp({ reconnect: c }), 'fromMs', 1],
  ['tcpTransport', (c) => tcp({ reconnect: c }), 'toMs', 1],
  ['fileStorage', files, 'shards', 1],
  ['fileStorage', files, 'segmentBytes', 512],
  ['fileStorage', files, 'reserveBytes', 0],
  ['snapshotPolicy', policy, 'entries', 1],
  ['snapshotPolicy', policy, 'bytes', 1],
  ['snapshotPolicy', policy, 'keepEntries', 0],
];

/** The minimum values of the core's options, duplicated here as an independent check. */
function least(name: string): number {
  const zero = ['cacheBytesMax', 'electionPriority', 'snapshotBytesPerSecondMax', 'snapshotPinnedEntriesMax'];
  if (name === 'electionTimeoutMinMs') return 2;
  if (name === 'electionTimeoutMaxMs') return 3;
  return zero.includes(name) ? 0 : 1;
}

const invalidNumbers: readonly [found: unknown, told: string][] = [
  [Number.NaN, 'NaN'],
  [Number.POSITIVE_INFINITY, 'Infinity'],
  [-1, '-1'],
  [1.5, '1.5'],
  ['5', '"5"'],
  ['', '""'],
  [null, 'null'],
  [true, 'true'],
  [5n, '5'],
  [[5], 'a list'],
  [{}, 'an object'],
  [Symbol('five'), 'a symbol'],
];

describe.each(numbers)(
  'validation of the numeric options of %s (case %#)',
  (_where, make, name, leastValue) => {
    it.each(invalidNumbers)(
      `${name} is refused when it is %o, and the message shows the value`,
      (found, expectedText) => {
        const problems = problemsOf(make({ [name]: found }));
        expect(problems).toHaveLength(1);
        expect(problems[0]).toContain(name);
        expect(problems[0]).toContain(expectedText);
      },
    );

    it(`${name} is refused below its minimum`, () => {
      expect(problemsOf(make({ [name]: leastValue - 1 })).join()).toContain(name);
    });

    it(`${name} set to undefined counts as omitted`, () => {
      expect(problemsOf(make({ [name]: undefined }))).toEqual([]);
    });
  },
);

describe('option validation', () => {
  it.each<[string, () => unknown, RegExp]>([
    [
      'null instead of options',
      () => resolveRaftOptions(null as Anything),
      /expected an object of options, found null/,
    ],
    [
      'an unknown option',
      open({ requestTimeout: 5 }),
      /^requestTimeout: no such option; valid options are .*requestTimeoutMs/,
    ],
    [
      'an id with a forbidden character',
      open({ id: 'n/1' }),
      /^id: "n\/1" is not a valid id; expected 1 to 64 characters/,
    ],
    ['an id that is too long', open({ id: 'n'.repeat(65) }), /^id: /],
    ['an id that is a number', open({ id: 1 }), /^id: 1 is not a valid id/],
    ['a group with a forbidden character', open({ group: 'a:b' }), /^group: "a:b" is not a valid id/],
    [
      'a seed with a forbidden character',
      open({ join: { seeds: [{ id: 'ä', address: 'x' }] } }),
      /^join\.seeds\[0\]\.id: "ä" is not a valid id/,
    ],
    ['bootstrap that is null', open({ bootstrap: null }), /^bootstrap: expected \{ members \}, found null/],
    ['join that is null', open({ join: null }), /^join: expected \{ seeds \}, found null/],
    [
      'a member that is null',
      open({ join: { seeds: [{ id: 'n2', address: 'n2' }, null] } }),
      /^join\.seeds\[1\]/,
    ],
    ['core options that are null', open({ raft: null }), /^raft: expected an object, found null/],
    ['core options that are a list', open({ raft: [5] }), /^raft: expected an object, found a list/],
    ['a logger without child()', open({ logger: console }), /^logger: expected an object with child\(\)/],
    [
      'an observer that is not a function',
      open({ observer: {} }),
      /^observer: expected a function, found an object/,
    ],
    [
      'a platform that is null',
      open({ platform: null }),
      /^platform: expected \{ clock, random \}, found null/,
    ],
    [
      'a clock without methods',
      open({ platform: { clock: {}, random: { integer() {}, bytes() {} } } }),
      /^platform\.clock: expected .*now\(\)/,
    ],
    [
      'a transport without stats',
      open({ transport: { ...stubs(['open', 'send', 'setPeers', 'setIdentity', 'close']), address: 'n1' } }),
      /^transport: expected an object with stats\(\)/,
    ],
    [
      'a state machine whose snapshot is not a function',
      open({ stateMachine: { ...good.stateMachine, snapshot: 'yes', restore: async () => {} } }),
      /^stateMachine\.snapshot: expected a function, found "yes"/,
    ],
    [
      'a state machine whose restore is not a function',
      open({ stateMachine: { ...good.stateMachine, snapshot: () => [], restore: null } }),
      /^stateMachine\.restore: expected a function, found null/,
    ],
    [
      'a session limit that cannot be converted to a string',
      open({ sessionsMax: Object.create(null) }),
      /^sessionsMax: an object is not a positive integer/,
    ],
    ['metadata that is null', open({ metadata: null }), /^metadata: expected an object of strings/],
    [
      'a heartbeat interval above half the election timeout',
      core({ heartbeatIntervalMs: 251 }),
      /^raft: heartbeatIntervalMs \(251\) must be at most half of electionTimeoutMinMs \(500\)/,
    ],
    [
      'an in-flight window of zero messages',
      core({ inflightMessagesMax: 0 }),
      /^raft: inflightMessagesMax must be .* at least 1; it is 0/,
    ],
    [
      'an in-flight window smaller than one message',
      core({ inflightBytesMax: 256 * 1024 - 1 }),
      /^raft: inflightBytesMax \(262143\) must be at least messageBytesMax \(262144\)/,
    ],
    [
      'an in-flight window of zero snapshot chunks',
      core({ snapshotChunksInflightMax: 0 }),
      /^raft: snapshotChunksInflightMax must be .* at least 1/,
    ],
    [
      'a message size above the hard limit',
      core({ messageBytesMax: 2 ** 24 + 1, inflightBytesMax: 2 ** 25 }),
      /^raft: messageBytesMax \(16777217\) must be at most 16777216/,
    ],
    [
      'a snapshot chunk size above the hard limit',
      core({ snapshotChunkBytes: 2 ** 24 + 1 }),
      /^raft: snapshotChunkBytes \(16777217\) must be at most 16777216/,
    ],
    [
      'a boolean option that is a number',
      core({ checkQuorum: 1 }),
      /^raft: checkQuorum must be true or false; it is 1/,
    ],
    [
      'an enum option that is a symbol',
      core({ replacement: Symbol('x') }),
      /^raft: replacement must be .*; it is a symbol/,
    ],
    [
      'a clock drift ratio of 1',
      core({ clockDriftMaxRatio: 1 }),
      /^raft: clockDriftMaxRatio must be null, or at least 0 and less than 1; it is 1$/,
    ],
    [
      'a clock drift ratio that is a string',
      core({ clockDriftMaxRatio: '0.1' }),
      /^raft: clockDriftMaxRatio .*; it is "0.1"$/,
    ],
    [
      'an unknown read consistency',
      open({ readConsistency: Symbol('x') }),
      /^readConsistency: expected .*, found a symbol/,
    ],
    [
      'lease reads without a clock drift ratio',
      open({ readConsistency: 'lease' }),
      /^readConsistency: "lease" needs raft\.clockDriftMaxRatio/,
    ],
    [
      'a transport without options',
      () => tcpTransport(null as Anything),
      /^expected an object of options, found null/,
    ],
    [
      'a misspelled option of the transport',
      tcp({ keepAlive: 5 }),
      /^keepAlive: no such option; valid options are .*keepAliveMs/,
    ],
    [
      'a misspelled reconnect option',
      tcp({ reconnect: { from: 5 } }),
      /^reconnect\.from: no such option; valid options are fromMs, toMs/,
    ],
    ['reconnect options that are a number', tcp({ reconnect: 5 }), /^reconnect: expected an object, got 5/],
    [
      'a storage without options',
      () => fileStorage(undefined as Anything),
      /^expected an object of options, found undefined/,
    ],
    ['a directory that is a number', files({ directory: 5 }), /^directory: found 5, expected a path/],
    [
      'a misspelled option of the storage',
      files({ shard: 2 }),
      /^shard: no such option; valid options are .*shards/,
    ],
    [
      'a misspelled option of the snapshot policy',
      policy({ every: 5 }),
      /^every: no such option; valid options are entries, bytes, keepEntries/,
    ],
  ])('reports exactly one problem for an invalid option: %s', (_what, make, expected) => {
    const problems = problemsOf(make);
    expect(problems).toHaveLength(1);
    expect(problems[0]).toMatch(expected);
  });

  it.each([-1, Number.NaN, Number.POSITIVE_INFINITY, '5', null])(
    'refuses a memory network with an invalid latency: %o',
    (latencyMs) => {
      expect(() => memoryNetwork({ latencyMs: latencyMs as number })).toThrow(
        /^invalid options for memoryNetwork: latencyMs/,
      );
      expect(() => memoryNetwork({ latency: 5 } as Anything)).toThrow(
        /latency: no such option; valid options are clock, latencyMs/,
      );
    },
  );

  it('refuses a transport whose message limit is too small, and accepts one exactly at the limit', () => {
    const overhead = 64 * 1024;
    const carrying = (frameBytesMax: number, more: object = {}) =>
      open({ transport: tcpTransport({ listen: '127.0.0.1:0', frameBytesMax }), ...more });
    expect(problemsOf(carrying(COMMAND_BYTES_MAX + overhead))).toEqual([]);
    expect(problemsOf(carrying(COMMAND_BYTES_MAX + overhead - 1))).toEqual([
      expect.stringMatching(
        /^commandBytesMax: 16777216 exceeds the transport's message size limit \(16842751, /,
      ),
    ]);
    const small = { commandBytesMax: 1000, raft: { messageBytesMax: 1000, snapshotChunkBytes: 1001 } };
    expect(problemsOf(carrying(overhead + 1001, small))).toEqual([]);
    expect(problemsOf(carrying(overhead + 999, small)).map((problem) => problem.split(':')[0])).toEqual([
      'commandBytesMax',
      'raft.messageBytesMax',
      'raft.snapshotChunkBytes',
    ]);
  });
});

describe('RaftNode.open', () => {
  const opened: RaftNode<string, string, string, string>[] = [];
  afterEach(() => Promise.all(opened.splice(0).map((node) => node.close())));

  it('reports all validation problems together, without touching the storage or transport', async () => {
    const touched: string[] = [];
    const watched = (name: string): Anything =>
      new Proxy({} as Record<string, unknown>, {
        get: (_, method) => () => touched.push(`${name}.${String(method)}`),
      });
    const wrong: Anything = {
      ...good,
      id: 'n 1',
      group: '',
      storage: watched('storage'),
      transport: watched('transport'),
      bootstrap: { members: [{ id: '*', address: '' }] },
      requestTimeoutMs: -1,
      timeout: 5,
      raft: { heartbeatIntervalMs: 400, inflightBytesMax: 1, uncommittedBytesMax: -5, clockGapMs: '250' },
    };
    const failure = await RaftNode.open(wrong).catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(InvalidOptions);
    const { problems, message, code } = failure as InvalidOptions;
    expect(code).toBe('KONTIKI_INVALID_OPTIONS');
    expect(problems.map((problem) => problem.split(/: |\(/)[0])).toEqual([
      'timeout',
      'id',
      'group',
      'bootstrap.members[0].id',
      'bootstrap.members[0].address',
      'bootstrap.members',
      'requestTimeoutMs',
      'raft',
      'raft',
      'raft',
      'raft',
    ]);
    for (const problem of problems) expect(message).toContain(problem);
    expect(touched).toEqual([]);
  });

  it('accepts the same options once they are corrected', async () => {
    const storage: Storage = memoryStorage();
    const node = await RaftNode.open({
      ...good,
      storage,
      bootstrap: { members: [{ id: 'n1', address: 'n1' }] },
      requestTimeoutMs: 1000,
      raft: { heartbeatIntervalMs: 250, inflightBytesMax: 256 * 1024 },
    });
    opened.push(node);
    expect((await node.waitForLeader()).id).toBe('n1');
  });
});

describe('changeMembership', () => {
  const openSingleNode = async () => {
    const node = await RaftNode.open({
      ...good,
      stateMachine: { ...good.stateMachine },
      storage: memoryStorage(),
      transport: Object.assign(memoryNetwork().transport('n1'), {
        addressMistake: (address: string) =>
          address === 'nowhere' ? 'nowhere is not a valid address' : null,
      }),
      bootstrap: { members: [{ id: 'n1', address: 'n1' }] },
    });
    await node.waitForLeader();
    return node;
  };

  it('refuses a malformed change, and the replica keeps running', async () => {
    const node = await openSingleNode();
    const cases: readonly [change: Anything, told: RegExp][] = [
      [null, /expected an object such as .*, found null/],
      [[], /expected an object such as .*, found a list/],
      [{ remvoe: ['n2'] }, /remvoe: no such option; valid options are add, remove, /],
      [{ add: 'n2' }, /add: expected a list, found "n2"/],
      [{ add: ['n2'] }, /add\[0\]: expected an object with an id, found "n2"/],
      [
        { add: [{ id: 'n2', rol: 'learner' }] },
        /add\[0\]\.rol: unknown field; valid fields are id, .*, role/,
      ],
      [{ add: [{ id: 'n2', roel: 'learner' }] }, /add\[0\]\.roel: unknown field/],
      [{ update: [{ id: 'n1', address: 'n1', adress: 'n9' }] }, /update\[0\]\.adress: unknown field/],
      [{ update: [{ id: 'n1', metadata: {}, metaData: { zone: 'b' } }] }, /\.metaData: unknown field/],
      [{ update: [{ id: 'n1', adress: 'n9' }] }, /update\[0\]\.adress: unknown field/],
      [{ update: [{ id: 'n1', metaData: { zone: 'b' } }] }, /update\[0\]\.metaData: unknown field/],
      [
        { replace: [{ id: 'n1', with: { id: 'n2' } }] },
        /replace\[0\]\.with: unknown field; valid fields are id, by/,
      ],
      [{ add: [{ id: 'n2', role: 'leader' }] }, /add\[0\]\.role: expected voter or learner, found "leader"/],
      [{ add: [{ id: 'n2', incarnation: 'x' }] }, /add\[0\]\.incarnation: expected 16 hex digits, found "x"/],
      [{ replace: [{ id: 'n1', by: 'n2' }] }, /replace\[0\]\.by: expected an object/],
      [{ remove: [5] }, /remove\[0\]: expected an object with an id, found 5/],
      [{ update: [{ id: 'n1', address: 5 }] }, /update\[0\]\.address: .*, found 5/],
      [
        { update: [{ id: 'n1', address: 'nowhere' }] },
        /update\[0\]\.address: nowhere is not a valid address/,
      ],
      [{ add: [{ id: 'n2', address: 'nowhere' }] }, /add\[0\]\.address: nowhere is not a valid address/],
      [
        { update: [{ id: 'n1', metadata: { port: 5 } }] },
        /update\[0\]\.metadata: expected an object of strings/,
      ],
    ];
    for (const [change, expectedText] of cases) {
      const refused = node.changeMembership(change);
      await expect(refused).rejects.toBeInstanceOf(InvalidOptions);
      await expect(refused).rejects.toThrow(expectedText);
    }
    const ofInventory = { rack: { id: 'r1' }, metadata2: 'old', roles: ['db'], askedMsAgo: 5 };
    await node.changeMembership({
      update: [{ id: 'n1', metadata: { zone: 'a' }, ...ofInventory }],
      remove: undefined,
    });
    const toWhom = node.transferLeadership({ id: 'n1' } as never);
    await expect(toWhom).rejects.toThrow(/to: expected the id of a voter, such as 'n1', found an object/);
    expect(await node.propose('still here')).toBe('still here');
    await node.close();
  });
});
