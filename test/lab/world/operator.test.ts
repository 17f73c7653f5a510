import { describe, expect, it } from 'vitest';
import type { ResolvedChange } from '../../../lab/worlds/faults/world.ts';
import { isApplied, Operator } from '../../../lab/worlds/world/membership/operator.ts';
import { Simulation } from '../../../lab/worlds/world/simulated/engine/simulation.ts';
import { MembershipAborted, MembershipRefused, OutcomeUnknown } from '../../../src/common/errors.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { Configuration } from '../../../src/raft/membership/configuration.ts';
import { votersOf } from '../checkers/stream.ts';
import { emptyChange } from '../faults/empty-changes.ts';

const addN4: ResolvedChange = { ...emptyChange, add: ['n4'] };
const three = votersOf('1.1', 'n1', 'n2', 'n3');
const four = votersOf('5.1', 'n1', 'n2', 'n3', 'n4');

const joint: Configuration = { ...four, outgoing: three.voters };

const refused = (reason: MembershipRefused['reason']) => (): Promise<never> =>
  Promise.reject(new MembershipRefused(reason, reason));

/**
 * Runs an operator against a fake cluster that gives the scripted answers in order. Its configuration changes
 * to `four` when an answer calls `applyChange`.
 */
async function operate(
  answers: readonly (() => Promise<Configuration> | null)[],
  withinMs = 20_000,
  change = addN4,
) {
  const simulation = new Simulation({ seed: 1 });
  let settled: Configuration | null = three;
  let commitIndex = 4;
  const asked: NodeId[] = [];
  const late: string[] = [];
  const wrong: string[] = [];
  let overAtMs: number | null = null;
  let supersededBy: Configuration | undefined;
  const nowMs = (): number => simulation.nowUs / 1000;
  const operator = new Operator({
    cluster: {
      leader: () => 'n1',
      requestChange: (replica) => {
        asked.push(replica);
        return answers[asked.length - 1]?.() ?? null;
      },
      localConfiguration: () => ({ configuration: settled ?? joint, commitIndex }),
      settled: () => settled,
    },
    nowMs,
    schedule: (delayMs, label, callback) => void simulation.schedule(delayMs * 1000, label, callback),
    withinMs,
    onTimeout: (message) => late.push(message),
    onWrongAnswer: (message) => wrong.push(message),
  });
  /** Applies and commits the change, and returns the new configuration as the answer. */
  const applyChange = async (): Promise<Configuration> => {
    settled = four;
    commitIndex = 5;
    return four;
  };
  const start = (): void =>
    operator.change(change, (passedOver) => {
      overAtMs = nowMs();
      supersededBy = passedOver;
    });
  const run = async (): Promise<void> => {
    start();
    await simulation.run({ atUs: 60_000_000 });
  };
  return { asked, late, wrong, run, applyChange, overAtMs: () => overAtMs, supersededBy: () => supersededBy };
}

describe('the simulated operator that requests membership changes', () => {
  it('finishes when the leader reports success and the change is committed', async () => {
    const world = await operate([async () => world.applyChange()]);
    await world.run();
    expect([world.asked, world.late, world.wrong, world.overAtMs()]).toEqual([['n1'], [], [], 0]);
  });

  it('reports an answer that also changes a member that the request did not name', async () => {
    const world = await operate([
      async () => ({ ...(await world.applyChange()), voters: four.voters.slice(1) }),
    ]);
    await world.run();
    expect(world.wrong).toEqual([expect.stringMatching(/n1 is no member, although it was a voter before/)]);
  });

  it('retries after a temporary refusal, and when the leader cannot be reached', async () => {
    const world = await operate([refused('change-in-progress'), () => null, async () => world.applyChange()]);
    await world.run();
    expect([world.asked.length, world.late, world.overAtMs()]).toEqual([3, [], 200]);
  });

  it('retries when a request gets no response in time, and ignores the late response', async () => {
    let respondLate: (answer: Configuration) => void = () => expect.unreachable();
    const world = await operate([
      () =>
        new Promise((resolve) => {
          respondLate = resolve;
        }),
      async () => {
        // This answer lacks the change, so the operator would report it as wrong if it did not ignore it.
        respondLate(three);
        return world.applyChange();
      },
    ]);
    await world.run();
    expect([world.asked.length, world.wrong, world.overAtMs()]).toEqual([2, [], 5_100]);
  });

  it('does not repeat a change of unknown outcome if the configuration shows that it was applied', async () => {
    const world = await operate([
      () => {
        void world.applyChange();
        return Promise.reject(new OutcomeUnknown('no response'));
      },
    ]);
    await world.run();
    expect([world.asked.length, world.late, world.overAtMs()]).toEqual([1, [], 100]);
  });

  it.each<[string, Configuration, string]>([
    ['a configuration without the change', three, '1.1, which does not contain the requested change'],
    ['a joint configuration', joint, '5.1, which does not contain the requested change'],
    ['an uncommitted configuration', four, '5.1, although its commit index is only 4'],
    [
      'a configuration from another term',
      votersOf('1.2', 'n4'),
      '1.2, although its current configuration is 1.1',
    ],
    [
      'a configuration that the leader does not have',
      votersOf('3.1', 'n4'),
      '3.1, although its current configuration is 1.1',
    ],
  ])(
    'reports an incorrect response if the leader claims success but returns %s',
    async (_name, answer, problem) => {
      const world = await operate([async () => answer, async () => world.applyChange()]);
      await world.run();
      expect(world.wrong).toEqual([
        `the operator asked to add n4, and n1 reported success with configuration ${problem}`,
      ]);
      expect([world.asked.length, world.late, world.overAtMs()]).toEqual([1, [], 0]);
    },
  );

  it('reports an incorrect response if the leader refuses a valid change for a permanent reason', async () => {
    const failed = (): Promise<never> => Promise.reject(new RangeError('no such thing'));
    for (const [answer, message] of [
      [refused('retired'), 'membership change refused: retired'],
      [refused('already-member'), 'membership change refused: already-member'],
      [failed, 'no such thing'],
    ] as const) {
      const world = await operate([answer, async () => world.applyChange()]);
      await world.run();
      expect(world.wrong).toEqual([`the operator asked to add n4, and n1 answered: ${message}`]);
      expect([world.asked.length, world.late, world.overAtMs()]).toEqual([1, [], 0]);
    }
  });

  it('treats an `already-member` refusal as correct only if an earlier attempt at the same change may have succeeded', async () => {
    const unknown = (): Promise<never> => Promise.reject(new OutcomeUnknown('no response'));
    const aborted = (): Promise<never> => Promise.reject(new MembershipAborted('as it was'));
    const outcomeAfter = async (
      first: () => Promise<never>,
    ): Promise<readonly [number, readonly string[]]> => {
      const world = await operate([first, refused('already-member'), async () => world.applyChange()]);
      await world.run();
      return [world.asked.length, world.wrong];
    };
    expect(await outcomeAfter(unknown)).toEqual([3, []]);
    expect(await outcomeAfter(aborted)).toEqual([
      2,
      ['the operator asked to add n4, and n1 answered: membership change refused: already-member'],
    ]);
  });

  it('abandons a change that was planned against a configuration that has since been discarded', async () => {
    const wrongAnswersFor = async (change: ResolvedChange): Promise<readonly string[]> => {
      const world = await operate([refused('unknown-member')], 20_000, change);
      await world.run();
      expect([world.asked.length, world.late, world.overAtMs()]).toEqual([1, [], 0]);
      return world.wrong;
    };
    const update = [{ id: 'n1', metadata: { zone: 'a' } }];
    expect(await wrongAnswersFor({ ...emptyChange, remove: ['n5'], update })).toEqual([]);
    expect(await wrongAnswersFor({ ...emptyChange, remove: ['n3'], update })).toHaveLength(1);
    const world = await operate([refused('already-member')], 20_000, {
      ...emptyChange,
      replace: [{ id: 'n1', by: 'n3' }],
    });
    await world.run();
    expect(world.wrong).toEqual([]);
    // n1 was to be replaced but remains a member, so its process must not be stopped.
    expect(world.supersededBy()).toBe(three);
  });

  it("gives up after the time limit, and reports the leader's last response", async () => {
    const refusing = Array.from({ length: 9 }, () => refused('term-not-committed'));
    const world = await operate(refusing, 500);
    await world.run();
    expect(world.late).toEqual([
      'the membership change (add n4) requested at 0 ms did not complete within 500 ms: n1 answered: membership change refused: term-not-committed',
    ]);
    expect([world.asked.length, world.overAtMs()]).toEqual([5, 500]);
  });
});

describe('whether a configuration reflects a membership change', () => {
  const withLearner: Configuration = { ...three, learners: votersOf('1.1', 'n4').voters };
  it.each<[string, ResolvedChange, Configuration, boolean]>([
    ['add: yes if the member is a voter', addN4, four, true],
    ['add: no while the configuration is joint', addN4, joint, false],
    ['add: no while the member is a learner', addN4, withLearner, false],
    [
      'add a learner: yes if the member is a learner',
      { ...emptyChange, addLearners: ['n4'] },
      withLearner,
      true,
    ],
    [
      'add a learner: no while the member is not listed',
      { ...emptyChange, addLearners: ['n4'] },
      three,
      false,
    ],
    ['promote: yes if the member is a voter', { ...emptyChange, promote: ['n4'] }, four, true],
    [
      'promote: no while the member is still a learner',
      { ...emptyChange, promote: ['n4'] },
      withLearner,
      false,
    ],
    ['demote: yes if the member is a learner', { ...emptyChange, demote: ['n4'] }, withLearner, true],
    ['demote: no while the member is still a voter', { ...emptyChange, demote: ['n4'] }, four, false],
    ['remove: yes if the member is not listed', { ...emptyChange, remove: ['n4'] }, three, true],
    ['remove: no while the member is a learner', { ...emptyChange, remove: ['n4'] }, withLearner, false],
    [
      'replace: yes if only the new member is listed',
      { ...emptyChange, replace: [{ id: 'n5', by: 'n4' }] },
      four,
      true,
    ],
    [
      'replace: no while both members are listed',
      { ...emptyChange, replace: [{ id: 'n1', by: 'n4' }] },
      four,
      false,
    ],
    [
      'replace: no while neither member is listed',
      { ...emptyChange, replace: [{ id: 'n5', by: 'n4' }] },
      three,
      false,
    ],
  ])('%s', (_name, change, configuration, expected) => {
    expect(isApplied(change, configuration)).toBe(expected);
  });
});
