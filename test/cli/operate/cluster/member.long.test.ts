import { describe, expect, it } from 'vitest';
import {
  memberAbortCommand,
  memberAddCommand,
  memberDemoteCommand,
  memberPromoteCommand,
  memberRemoveCommand,
  memberReplaceCommand,
} from '../../../../cli/operate/cluster/member.ts';
import { Operator } from './operator.ts';

/** Starts the server `d`, which cannot catch up until the returned function is called. */
async function startStalled(operator: Operator): Promise<() => void> {
  await operator.start('d');
  const { cluster } = operator;
  await cluster.until(() => cluster.leader.status().newcomers.length > 0);
  return cluster.partition(cluster.nodes.slice(-1));
}

const patient = () => ({
  raft: {
    catchUpTimeoutMs: 600_000,
    heartbeatIntervalMs: 1000,
    electionTimeoutMinMs: 5000,
    electionTimeoutMaxMs: 10_000,
  },
});

describe('kontiki member', () => {
  it('adds, promotes, demotes, replaces and removes members', () =>
    Operator.play(async (operator) => {
      await operator.start('d');
      const added = await operator.run(memberAddCommand, { ids: ['d'], learner: true });
      expect(added).toMatchObject({ code: 0, out: 'Voters: a, b, c\nLearners: d\n' });
      expect((await operator.run(memberPromoteCommand, { ids: ['d'] })).out).toBe('Voters: a, b, c, d\n');
      expect((await operator.run(memberDemoteCommand, { ids: ['a'] })).out).toBe(
        'Voters: b, c, d\nLearners: a\n',
      );
      await operator.start('e');
      const replaced = await operator.run(memberReplaceCommand, { id: 'd', by: 'e=e' });
      expect(replaced.out).toBe('Voters: b, c, e\nLearners: a\n');
      expect(replaced.err).toContain('e is catching up');
      const removed = await operator.run(memberRemoveCommand, { ids: ['a'], json: true });
      expect(JSON.parse(removed.out).configuration.learners).toEqual([]);
    }));

  it('refuses to remove a running voter while another is down, unless forced', () =>
    Operator.play(async (operator) => {
      const [down = '', up = ''] = operator.followers;
      const node = operator.cluster.nodes.filter(({ id }) => id === down);
      const heal = operator.cluster.partition(node);
      await operator.cluster.sleep(5000);
      const refused = await operator.run(memberRemoveCommand, { ids: [up], json: true });
      expect(refused.code).toBe(1);
      expect(JSON.parse(refused.out).error.reason).toBe('would-lose-quorum');
      expect(refused.err).toContain('--force');
      const forced = operator.run(memberRemoveCommand, { ids: [up], force: true });
      await operator.cluster.sleep(5000);
      heal();
      expect((await forced).code).toBe(0);
    }));

  it('reports that the leader has aborted a forced change whose voter stayed down', () =>
    Operator.play(async (operator) => {
      const [down = '', up = ''] = operator.followers;
      await operator.cluster.stop(down);
      await operator.cluster.sleep(5000);
      const { code, out, err } = await operator.run(memberRemoveCommand, {
        ids: [up],
        force: true,
        json: true,
      });
      expect(JSON.parse(out).error.code).toBe('KONTIKI_MEMBERSHIP_ABORTED');
      expect(code).toBe(1);
      expect(err).toMatch(/^Using cluster .*\nwaiting for a majority of the new voters/);
    }));

  it('keeps waiting for a server that needs longer than the default timeout to catch up', () =>
    Operator.play(async (operator) => {
      const resume = await startStalled(operator);
      const adding = operator.run(memberAddCommand, { ids: ['d'] });
      await operator.cluster.sleep(70_000);
      resume();
      expect(await adding).toMatchObject({ code: 0, out: 'Voters: a, b, c, d\n' });
    }, patient));

  it('reports that another operator has aborted a slow change', () =>
    Operator.play(async (operator) => {
      await startStalled(operator);
      const adding = operator.run(memberAddCommand, { ids: ['d'] });
      await operator.cluster.sleep(70_000);
      expect(await operator.run(memberAbortCommand, {})).toMatchObject({ code: 0, out: 'Voters: a, b, c\n' });
      expect(await adding).toMatchObject({ code: 1, out: '', err: expect.stringContaining('was aborted') });
    }, patient));

  it('says that a change goes on after --timeout or Ctrl-C', () =>
    Operator.play(async (operator) => {
      await startStalled(operator);
      const hint = expect.stringContaining('`kontiki member abort` stops it');
      expect(await operator.run(memberAddCommand, { ids: ['d'], timeout: '10s' })).toMatchObject({
        code: 4,
        err: hint,
      });
      await operator.run(memberAbortCommand, {});
      const env = operator.environment();
      const adding = operator.run(memberAddCommand, { ids: ['d'] }, env);
      await operator.cluster.sleep(10_000);
      env.interrupt();
      expect(await adding).toMatchObject({ code: 130, err: hint });
    }, patient));
});
