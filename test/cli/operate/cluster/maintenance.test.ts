import { describe, expect, it } from 'vitest';
import { checkCommand } from '../../../../cli/operate/cluster/check.ts';
import { snapshotCommand, transferLeaderCommand } from '../../../../cli/operate/cluster/maintenance.ts';
import { upgradeCommand } from '../../../../cli/operate/cluster/upgrade.ts';
import { hooks } from '../../../../src/index.ts';
import { Total } from '../../../node/nodes.ts';
import { Operator } from './operator.ts';

class Versioned extends Total {
  readonly [hooks] = { versions: { min: 1, max: 2 }, digest: () => String(this.total) };
}

describe('the maintenance commands', () => {
  it('transfer leadership, and succeed if the target already leads', () =>
    Operator.play(async (operator) => {
      const [to] = operator.followers;
      for (const _ of [1, 2]) {
        expect(await operator.run(transferLeaderCommand, { to })).toMatchObject({
          code: 0,
          out: `${to} is the leader.\n`,
        });
        expect(operator.cluster.leader.id).toBe(to);
      }
      expect((await operator.run(transferLeaderCommand, { to: 'x' })).code).toBe(1);
    }));

  it('take a snapshot on the named member only', () =>
    Operator.play(async (operator) => {
      const [member] = operator.followers;
      const { out } = await operator.run(snapshotCommand, { member, json: true });
      const snapshots = operator.cluster.nodes.flatMap((node) =>
        node.status().snapshot ? [[node.id, node.status().snapshot]] : [],
      );
      expect(snapshots).toEqual([[member, JSON.parse(out).snapshot]]);
    }));

  it('activate only a valid version that every member supports', () =>
    Operator.play(
      async (operator) => {
        const codes = [];
        for (const version of ['2.0', '3', '2'])
          codes.push((await operator.run(upgradeCommand, { version })).code);
        expect(codes).toEqual([2, 1, 0]);
        expect(operator.cluster.leader.status().versions.active.stateMachine).toBe(2);
      },
      () => ({ stateMachine: new Versioned() }),
    ));

  it("try a migration with --dry-run, and print a failed one's own error", () => {
    let problem: string | null = 'duplicate email';
    const tryMigrate = (): void => {
      if (problem !== null) throw new Error(problem);
    };
    const migrating = { versions: { min: 1, max: 2 }, migrate: () => {}, tryMigrate };
    return Operator.play(
      async (operator) => {
        for (const dryRun of [true, false]) {
          const { code, err } = await operator.run(upgradeCommand, { version: '2', dryRun });
          expect([code, err]).toEqual([1, expect.stringMatching(/duplicate email.*--dry-run/s)]);
        }
        problem = null;
        const { code, out } = await operator.run(upgradeCommand, { version: '2', dryRun: true });
        expect([code, out]).toEqual([0, expect.stringContaining('Nothing was changed')]);
        expect(operator.cluster.leader.status().versions.active.stateMachine).toBe(1);
      },
      () => ({ stateMachine: Object.assign(new Total(), { [hooks]: migrating }) }),
    );
  });

  it('activate stamps', () =>
    Operator.play(
      async (operator) => {
        const { leader } = operator.cluster;
        const upgrade = () => operator.run(upgradeCommand, { version: '1', stamps: true });
        expect(await upgrade()).toMatchObject({ code: 0, out: 'Version 1 is active, with stamps.\n' });
        expect(leader.status().versions.active.stamped).toBe(true);
      },
      () => ({
        stateMachine: Object.assign(new Total(), { [hooks]: { stamps: { mode: 'optional' } } as const }),
      }),
    ));

  it('tell agreed, unknown and diverged states apart, and name the repair', () => {
    const states = { a: new Versioned(), b: new Versioned(), c: new Versioned() };
    return Operator.play(
      async (operator) => {
        expect((await operator.run(checkCommand, {})).code).toBe(0);
        const heal = operator.cluster.partition(
          operator.cluster.nodes.filter(({ id }) => id === operator.followers[0]),
        );
        expect(await operator.run(checkCommand, {})).toMatchObject({
          code: 4,
          out: expect.stringContaining('unknown'),
        });
        heal();
        states.c.total += 1;
        expect(await operator.run(checkCommand, {})).toMatchObject({
          code: 1,
          out: expect.stringContaining('kontiki repair c --from a --save'),
        });
      },
      (id) => ({ stateMachine: states[id as keyof typeof states] }),
    );
  });

  it('escape the text of an error that a member reports', () => {
    class Hostile extends Total {
      override snapshot(): never {
        throw new Error('\x1b]0;title\x07\nThe cluster is healthy.');
      }
    }
    return Operator.play(
      async (operator) => {
        const { code, out, err } = await operator.run(snapshotCommand, { json: true });
        expect(code).toBe(1);
        expect(err).toContain('\\u001b]0;title\\u0007\\u000aThe cluster');
        expect(out + err).toMatch(/^[ -~\n]*$/);
      },
      () => ({ stateMachine: new Hostile() }),
    );
  });
});
