import { beforeAll, describe, expect, it } from 'vitest';
import { clusterViewOf } from '../../../../cli/operate/cluster/cluster-view.ts';
import { diagnose } from '../../../../cli/operate/cluster/diagnosis/diagnosis.ts';
import { statusCommand } from '../../../../cli/operate/cluster/status.ts';
import type { NodeStatus } from '../../../../src/index.ts';
import { Operator, served } from './operator.ts';

const once = { interval: '2s' };

describe('kontiki status', () => {
  it('tells a healthy, a degraded and an unavailable cluster apart, and names the members to bring back', () =>
    Operator.play(async (operator) => {
      const [first = '', second = ''] = operator.followers;
      const healthy = await operator.run(statusCommand, { ...once, endpoints: `${first}=${first}` });
      expect(healthy).toMatchObject({ code: 0, err: '' });
      const verbose = await operator.run(statusCommand, { ...once, verbose: true });
      expect(healthy.out).toMatch(/^The cluster is healthy\.\n/);
      expect(verbose.out).toMatch(/ROLE +TERM .* CERT EXPIRES +CONSISTENCY/);
      expect(healthy.out).toMatch(
        new RegExp(`^${operator.cluster.leader.id} +\\w +leader +0 +- +1 \\(1\\)`, 'm'),
      );
      expect(healthy.out.match(/follower/g)).toHaveLength(2);

      await operator.cluster.stop(first);
      await operator.cluster.sleep(5000);
      const degraded = await operator.run(statusCommand, once);
      expect(degraded.code).toBe(1);
      expect(degraded.out).toContain(`kontiki member replace ${first} NEW`);

      await operator.cluster.stop(second);
      await operator.cluster.sleep(5000);
      const unavailable = await operator.run(statusCommand, { ...once, json: true });
      expect(unavailable.code).toBe(3);
      expect(JSON.parse(unavailable.out)).toMatchObject({
        health: 'unavailable',
        leader: null,
        problems: [
          { kind: 'no-quorum', advice: expect.stringContaining(`Bring back ${first}, ${second}.`) },
          { kind: 'unreachable', member: first },
          { kind: 'unreachable', member: second },
        ],
      });

      await operator.cluster.close();
      expect(await operator.run(statusCommand, once)).toMatchObject({
        code: 3,
        out: expect.stringContaining('No member answered.'),
      });
    }));

  it.each([
    ['a', ['b', 'c']],
    ['b', ['a', 'c']],
  ])('gives one diagnosis and one command when only %s has its data', (survivor, lost) =>
    Operator.play(async (operator) => {
      const { cluster } = operator;
      for (const id of lost) await cluster.stop(id);
      const restartEmpty = async (id = '') => {
        cluster.storages.delete(id);
        await cluster.start(id, served);
        await cluster.sleep(8000);
        return JSON.parse((await operator.run(statusCommand, { ...once, json: true })).out).problems;
      };
      expect(await restartEmpty(lost[0])).toMatchObject([
        { advice: expect.stringContaining('Bring back c.') },
        { kind: 'unreachable' },
      ]);
      const command = `kontiki recover DIRECTORY_OF_${survivor} --out recovered --member a=a --member b=b --member c=c`;
      expect(await restartEmpty(lost[1])).toMatchObject([
        { kind: 'no-quorum', advice: expect.stringContaining(command) },
      ]);
      for (const id of lost) {
        expect(cluster.node(id)?.status().notReady).toContain('last copy');
        expect(cluster.node(id)?.status().notReady).not.toContain('empty');
      }
    }),
  );

  it('keeps watching while the members refuse the call', () =>
    Operator.play(async (operator) => {
      const { cluster } = operator;
      const env = operator.environment();
      const watching = operator.run(statusCommand, { ...once, watch: true, json: true }, env);
      await operator.cluster.sleep(1000);
      await cluster.close();
      cluster.nodes.push(await cluster.open('a', { join: { seeds: [{ id: 'b', address: 'b' }] } }));
      await operator.cluster.sleep(4000);
      env.interrupt();
      const { code, out } = await watching;
      const [, ...later] = out.trim().split('\n');
      const refused = { health: 'unavailable', error: { reason: 'not-enabled' } };
      expect(later.map((line) => JSON.parse(line))).toMatchObject([refused, refused]);
      expect(code).toBe(130);
    }));

  it('does not report a refusal as a degraded cluster', () =>
    Operator.play(
      async (operator) => {
        const { code, out } = await operator.run(statusCommand, { ...once, json: true });
        expect(code).toBe(3);
        expect(JSON.parse(out).error).toMatchObject({ code: 'KONTIKI_ADMIN_REFUSED', reason: 'not-secure' });
      },
      () => ({ serveAdmin: true }),
    ));

  it('stays healthy while a server asks to join, and says how to admit it', () =>
    Operator.play(async (operator) => {
      await operator.start('d');
      await operator.cluster.sleep(2000);
      const { code, out } = await operator.run(statusCommand, once);
      expect(code).toBe(0);
      expect(out).toContain('run `kontiki member add d`');
      // The newcomer knows no members, so its answer alone does not show that there is no cluster.
      const alone = await operator.run(statusCommand, { ...once, endpoints: 'd=d' });
      expect(alone.out).toContain('name one of its members in --endpoints');
    }));

  it('refreshes with --watch until Ctrl-C, and clears the screen only for a table on a terminal', () =>
    Operator.play(async (operator) => {
      for (const json of [true, false]) {
        const env = operator.environment({ liveColumns: 80 });
        const watching = operator.run(statusCommand, { ...once, watch: true, json }, env);
        await operator.cluster.sleep(5000);
        env.interrupt();
        const { code, out } = await watching;
        expect(code).toBe(130);
        expect(env.listening()).toBe(false);
        if (!json) expect(out.split('\x1b[2J')).toHaveLength(4);
        else
          expect(
            out
              .trim()
              .split('\n')
              .map((line) => JSON.parse(line).health),
          ).toEqual(Array(3).fill('healthy'));
      }
    }));
});

describe('the diagnosis', () => {
  const DAY_MS = 86_400_000;
  let statuses: NodeStatus[];
  beforeAll(() =>
    Operator.play(async ({ cluster }) => {
      statuses = cluster.nodes
        .map((node) => node.status())
        .sort((a, b) => Number(a.role === 'leader') - Number(b.role === 'leader'));
    }),
  );

  /** Diagnoses a healthy cluster on day 100, after changing the status of its first `count` members. */
  function diagnoseWith(change: Partial<NodeStatus>, count = 1, group?: string) {
    const members = statuses.map((status, at) => ({
      id: status.id,
      address: status.id,
      status: at < count ? { ...status, ...change } : status,
      error: null,
    }));
    return diagnose(clusterViewOf({ members }), 100 * DAY_MS, group);
  }

  const validUntil = (day: number): Partial<NodeStatus> => ({
    certificates: [{ role: 'own', subject: 'CN=a', validFromMs: 0, validToMs: day * DAY_MS }],
  });

  it.each<[string[], Partial<NodeStatus>]>([
    [[], validUntil(200)],
    [['certificate-expiring'], validUntil(101)],
    [['certificate-expired'], validUntil(99)],
    [['other-cluster'], { clusterId: 'ffffffffffffffff', term: 99, role: 'leader' }],
    [['reopening'], { state: 'reopening', notReady: 'the storage is being reopened' }],
    [['not-ready'], { notReady: 'it is behind' }],
    [
      ['disk-nearly-full'],
      {
        notReady: 'full',
        disk: { directory: 'data', freeBytes: 1, reserveBytes: 5, enoughBytes: 9, nearlyFull: true },
      },
    ],
  ])('of a follower is %j', (kinds, change) => {
    const { health, problems } = diagnoseWith(change);
    expect(problems.map(({ kind, member }) => [kind, member])).toEqual(
      kinds.map((kind) => [kind, statuses[0]?.id]),
    );
    expect(health).toBe(kinds.length === 0 ? 'healthy' : 'degraded');
  });

  it('tells a missing leader from a cluster that was never created', () => {
    expect(diagnoseWith({ leader: null }, 3).problems.map(({ kind }) => kind)).toEqual(['no-leader']);
    expect(diagnoseWith({ leader: null, clusterId: null }, 3).problems[0]?.kind).toBe('not-bootstrapped');
  });

  /** Returns the first problem of a cluster without a leader, in which only the members `answering` answer. */
  function outageWith(answering: number[], change: (status: NodeStatus, at: number) => Partial<NodeStatus>) {
    const members = statuses.map((status, at) => ({
      id: status.id,
      address: status.id,
      status: answering.includes(at) ? { ...status, leader: null, ...change(status, at) } : null,
      error: null,
    }));
    return diagnose(clusterViewOf({ members }), 0).problems[0];
  }

  it('does not count a voter that has lost its data towards an election', () => {
    const wiped = outageWith([0, 1], (_, at) => (at === 0 ? { incarnation: 'new' } : {}));
    expect(wiped).toMatchObject({ kind: 'no-quorum', message: expect.stringContaining('2 of the 3') });
  });

  it('counts a voter with a full disk towards an election', () => {
    const disk = { directory: 'data', freeBytes: 1, reserveBytes: 5, enoughBytes: 9, nearlyFull: true };
    expect(outageWith([0, 1], () => ({ disk }))?.kind).toBe('no-leader');
  });

  it('needs a majority of both the old and the new voters during a change', () => {
    const joint = ({ configuration }: NodeStatus) => {
      const voters = configuration.voters.filter(({ id }) => id !== statuses[0]?.id);
      return { configuration: { ...configuration, voters, outgoing: configuration.voters } };
    };
    expect(outageWith([0, 1], joint)?.kind).toBe('no-quorum');
    expect(outageWith([1, 2], joint)?.kind).toBe('no-leader');
  });

  it('suggests an upgrade only once every member supports the version', () => {
    const supported = { format: { min: 1, max: 2 }, stateMachine: { min: 1, max: 2 } };
    const versions = { active: { format: 1, stateMachine: 1, index: 0 }, supported };
    expect(diagnoseWith({ versions }, 2).notes).toEqual([]);
    expect(diagnoseWith({ versions }, 3).notes).toMatchObject([
      { kind: 'upgradable', advice: expect.stringContaining('cannot be undone') },
    ]);
  });

  it.each([
    ['sql', 'sql'],
    ["it's $HOME", "'it'\\''s $HOME'"],
  ])('reports a failed migration, and names the group %s in its advice', (group, word) => {
    const supported = { format: { min: 1, max: 2 }, stateMachine: { min: 1, max: 2 } };
    const failedTrial = { version: 2, message: 'duplicate email' };
    const versions = { active: { format: 1, stateMachine: 1, index: 0 }, supported, failedTrial };
    expect(diagnoseWith({ versions }, 3, group).notes).toMatchObject([
      {
        kind: 'migration-failed',
        message: expect.stringContaining('duplicate email'),
        advice: expect.stringContaining(`\`kontiki upgrade 2 --group ${word}\`.`),
      },
    ]);
  });
});
