import { describe, expect, it } from 'vitest';
import { InvalidOptions } from '../../../src/common/errors.ts';
import { type RaftNodeOptions, resolveRaftOptions } from '../../../src/node/options.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { memoryNetwork } from '../../../src/transport/index.ts';
import { thrownBy } from '../../support/failures.ts';

const good: RaftNodeOptions<string, string, string, string> = {
  id: 'n1',
  storage: memoryStorage(),
  transport: memoryNetwork().transport('n1'),
  stateMachine: { apply: (c) => c, query: (q) => q },
  bootstrap: { members: [{ id: 'n1', address: 'n1' }] },
};

function problemsOf(changes: object): readonly string[] {
  const error = thrownBy(() => resolveRaftOptions({ ...good, ...changes }));
  if (error !== undefined && !(error instanceof InvalidOptions)) throw error;
  return error?.problems ?? [];
}

describe('the options of RaftNode.open', () => {
  it('use defaults for omitted values', () => {
    expect(resolveRaftOptions(good)).toEqual(defaultRaftOptions);
  });

  it.each([
    ['an id with a space', { id: 'n 1', bootstrap: undefined }, /^id: "n 1" is not a valid id/],
    ['an empty id', { id: '', bootstrap: undefined }, /^id: "" is not a valid id/],
    ['a group with a slash', { group: 'a/b' }, /^group: "a\/b"/],
    ['no storage', { storage: undefined }, /^storage: expected an object with open\(\)/],
    ['a transport that cannot send', { transport: { open() {} } }, /^transport: .*send\(\), setPeers\(\)/],
    [
      'a state machine without query',
      { stateMachine: { apply() {} } },
      /^stateMachine: expected .*query\(\)/,
    ],
    ['a codec without decode', { codec: { encode() {} } }, /^codec: expected an object with decode\(\)/],
    [
      'a bootstrap list that omits this replica',
      { bootstrap: { members: [{ id: 'n2', address: 'x' }] } },
      /does not list this replica, "n1"/,
    ],
    [
      'a member that is listed twice',
      { bootstrap: { members: [good, good].map(({ id }) => ({ id, address: 'x' })) } },
      /\[1\]\.id: "n1" is listed twice/,
    ],
    [
      'a member without an address',
      { bootstrap: { members: [{ id: 'n1' }] } },
      /\[0\]\.address: expected the address of/,
    ],
    ['an empty bootstrap list', { bootstrap: { members: [] } }, /at least one/],
    [
      'bootstrap together with join',
      { join: { seeds: [{ id: 'n2', address: 'n2' }] } },
      /^bootstrap, join: set only one/,
    ],
    [
      'seeds that list only this replica',
      { bootstrap: undefined, join: { seeds: [{ id: 'n1', address: 'n1' }] } },
      /^join\.seeds: expected at least one member besides this replica/,
    ],
    [
      'no seeds',
      { bootstrap: undefined, join: { seeds: [] } },
      /^join\.seeds: expected at least one member besides/,
    ],
    ['seeds that are not a list', { bootstrap: undefined, join: {} }, /^join\.seeds: expected a list/],
    [
      'a seed without an address',
      { bootstrap: undefined, join: { seeds: [{ id: 'n2' }] } },
      /^join\.seeds\[0\]\.address: expected the address of/,
    ],
    [
      'an empty address',
      { address: '' },
      /^address: expected the address at which this replica can be reached/,
    ],
    [
      'metadata values that are not strings',
      { metadata: { port: 1 } },
      /^metadata: expected an object of strings/,
    ],
    ['a snapshot policy without due()', { snapshots: { keepEntries: 1 } }, /^snapshots: expected .* due\(\)/],
    [
      'a snapshot policy with a negative keepEntries',
      { snapshots: { due: () => false, keepEntries: -1 } },
      /^snapshots\.keepEntries: -1 is not a non-negative integer/,
    ],
    ['a negative timeout', { requestTimeoutMs: -1 }, /^requestTimeoutMs: -1 is not a positive integer/],
    [
      'a misspelled core option',
      { raft: { heartbeatMs: 5 } },
      /^raft\.heartbeatMs: no such option; valid options are .*heartbeatIntervalMs/,
    ],
    [
      'a string for a boolean option',
      { raft: { preVote: 'yes' } },
      /^raft: preVote must be true or false; it is "yes"/,
    ],
    [
      'a heartbeat interval that is too long',
      { raft: { heartbeatIntervalMs: 251 } },
      /^raft: heartbeatIntervalMs \(251\) must be at most half/,
    ],
    [
      'equal minimum and maximum election timeouts',
      { raft: { electionTimeoutMaxMs: 500 } },
      /^raft: electionTimeoutMaxMs \(500\) must be greater than/,
    ],
    [
      'an in-flight window smaller than one message',
      { raft: { inflightBytesMax: 1024 } },
      /^raft: inflightBytesMax \(1024\) must be at least messageBytesMax/,
    ],
  ])(
    'are refused with exactly one validation problem if one of them is invalid: %s',
    (_name, changes, expected) => {
      const problems = problemsOf(changes);
      expect(problems).toHaveLength(1);
      expect(problems[0]).toMatch(expected);
    },
  );

  it('accept the heartbeat at exactly half the election timeout', () => {
    expect(problemsOf({ raft: { heartbeatIntervalMs: 250 } })).toEqual([]);
  });

  it('are refused with all validation problems at once', () => {
    expect(problemsOf({ id: '!', storage: null, requestTimeoutMs: 0, raft: { clockGapMs: 0 } })).toHaveLength(
      5,
    );
  });
});
