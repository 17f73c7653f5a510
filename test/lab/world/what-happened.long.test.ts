import { describe, expect, it } from 'vitest';
import { parseScenario, type RunResult, runScenario } from '../../../lab/index.ts';
import { style } from '../../../lab/reports/report/style.ts';
import { formatVerdict } from '../../../lab/reports/report/terminal.ts';

function run(steps: string, { cluster = '', more = '' } = {}): Promise<RunResult> {
  const text = `duration: 2s
cluster: {${cluster}}
workload: {operations-per-second: 20}
timeline: [${steps}]
${more}`;
  return runScenario(parseScenario({ text, file: 'test.yaml' }), { seed: 1 });
}

describe('the list of injected faults', () => {
  it.each([
    ['disk: {on: leader, fail: read}', ''],
    ['disk: {on: leader, rot: snapshots}', ''],
    ['for: 1ms, disk: {on: leader, hang: true}', ''],
    ['for: 1ms, state-machine: {on: leader, hang: true}', ''],
    ['for: 500ms, disk: {on: leader, full: 1GiB}', ''],
    ['for: 1ms, partition: {on: n2, from: n3}', ''],
    ['for: 100ms, network: {on: n2, loss: 0.1%}', ''],
    ['transfer-leadership: leader', ''],
    ['for: 500ms, unmount: all', ''],
    ['for: 500ms, clock: {on: n4, rate: 2}', 'spares: 1'],
    ['for: 500ms, pause: n4', 'spares: 1'],
    ['state-machine: {on: n4, throw: 1}', 'spares: 1'],
    ['for: 500ms, group: {name: g2, on: n2, do: fail-snapshots}', 'groups: 2'],
  ])('omits {%s}, which changes nothing', async (fault, cluster) => {
    const result = await run(`{at: 1s, ${fault}}`, { cluster });
    expect(result.injections).toEqual([]);
    expect(formatVerdict(result, style(false))).toMatch(/injected +nothing\n +had no effect .*, but /);
  });

  it.each([
    'disk: {on: leader, fail: write}',
    'disk: {on: n2, rot: blocks}',
    'for: 500ms, disk: {on: leader, hang: true}',
    'for: 500ms, disk: {on: leader, full: true}',
    'for: 500ms, state-machine: {on: leader, hang: true}',
    'state-machine: {on: n2, throw: 1}',
    'for: 500ms, network: {on: n2, loss: 50%}',
    'transfer-leadership: follower',
  ])('includes {%s}', async (fault) => {
    expect(await run(`{at: 1s, ${fault}}`)).toMatchObject({ injections: [{}], withoutEffect: [] });
  });
});

describe('the time in which the cluster could not commit', () => {
  it.each(['partition', 'pause', 'crash'])('is the failover after a %s of the leader', async (fault) => {
    const {
      injections,
      leaders,
      longestCommitStallMs = 0,
    } = await run(`{at: 300ms, for: 1600ms, ${fault}: leader}`);
    const electionMs = Number(leaders[1]?.atMs) - Number(injections[0]?.atMs);
    expect(Math.abs(longestCommitStallMs - electionMs)).toBeLessThan(30);
  });

  it('covers a loss of the quorum that causes no election', async () => {
    const { longestCommitStallMs = 0 } = await run('{at: 1s, for: 100ms, pause: leader}');
    expect(Math.abs(longestCommitStallMs - 100)).toBeLessThan(30);
  });

  it('is not raised by the loss of a follower', async () => {
    expect((await run('{at: 500ms, for: 1s, partition: follower}')).longestCommitStallMs).toBeLessThan(30);
  });
});

describe('checkers', () => {
  it('pass only if they had something to examine', async () => {
    const names = ['persisted-survives', 'new-leader-within'];
    const more = 'expect: {new-leader-within: 1500ms}';
    const idle = await run('{at: 300ms, for: 100ms, pause: follower}', { more });
    expect(idle.notChecked).toEqual(expect.arrayContaining(names));
    expect(idle.checkers.filter(({ name }) => names.includes(name))).toEqual([]);
    const { checkers } = await run('{at: 300ms, for: 1600ms, crash: leader}', { more });
    expect(checkers.filter(({ name, passed }) => passed && names.includes(name))).toHaveLength(2);
  });

  it('do not pass if a violation ends the run before their final check', async () => {
    const result = await run('{at: 1s, partition: leader}', { more: 'expect: {new-leader-within: 200ms}' });
    expect(result.notChecked).toEqual(expect.arrayContaining(['linearizability', 'recovery-within']));
    expect(formatVerdict(result, style(false))).toMatch(
      /violation .*injected .*last steps .*last of \d+ heartbeat events/s,
    );
  });

  it('include the check of idle hosts', async () => {
    expect((await run('', { cluster: 'groups: 2' })).notChecked).not.toContain('hosts-at-rest');
  });

  it('see stamps when the state is on disk', async () => {
    const { checkers } = await run('', { cluster: 'hooks: {stamps: true}, persistence: {}' });
    expect(checkers).toContainEqual(expect.objectContaining({ name: 'stamps', passed: true }));
  });
});

describe('spellings of a partition', () => {
  it.each(['all', '{on: ALL}', '[[n1], [n2], [N3]]', '[[n2], [n3]]'])(
    '%s leaves no quorum',
    async (sides) => {
      const result = await run(`{at: 300ms, for: 1500ms, partition: ${sides}}`, { cluster: 'replicas: "3"' });
      expect(result.verdict).toBe('passed');
      expect(result.longestCommitStallMs).toBeGreaterThan(1490);
    },
  );

  it.each(['[[n1], [n2, n3]]', 'LEADER'])('%s lets the majority elect a leader', async (sides) => {
    const { checkers } = await run(`{at: 300ms, for: 1600ms, partition: ${sides}}`, {
      more: 'expect: {new-leader-within: 1500ms}',
    });
    expect(checkers).toContainEqual(expect.objectContaining({ name: 'new-leader-within', passed: true }));
  });

  it.each([
    ['[n1, n2, n3]', 'write `all`'],
    ['[[n1], [n1, n2]]', 'n1 appears twice'],
    ['[[n1], n2]', 'every side as a list'],
    ['[[n1], []]', 'at least one replica id'],
    ['[[n1], [n7]]', 'n1 to n3'],
  ])('%s is refused', (sides, hint) => {
    expect(() => run(`{at: 1s, partition: ${sides}}`)).toThrow(hint);
  });
});
