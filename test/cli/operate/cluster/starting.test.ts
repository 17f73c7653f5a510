import { expect, it } from 'vitest';
import { statusCommand } from '../../../../cli/operate/cluster/status.ts';
import { connectAdmin } from '../../../../src/client/index.ts';
import { RaftHost } from '../../../../src/index.ts';
import { memoryStorage } from '../../../../src/storage/index.ts';
import { Total } from '../../../node/nodes.ts';
import { membersOf } from '../../../support/replicas.ts';
import { Operator, served } from './operator.ts';

const IDS = ['a', 'b', 'c'];
const LOADING_MS = 60_000;

/** A state machine whose `restore` first runs `load`. */
class Loading extends Total {
  readonly #load;

  constructor(load) {
    super();
    this.#load = load;
  }

  override async restore(chunks) {
    await this.#load?.();
    return super.restore(chunks);
  }
}

async function statusOf(operator: Operator) {
  const { code, out } = await operator.run(statusCommand, { interval: '2s', json: true });
  return { code, ...JSON.parse(out) };
}

/** Runs a script on three hosts whose group has a snapshot. `restart(id, load)` resolves before the host has opened. */
function withHosts(script): Promise<void> {
  const operator = new Operator();
  const { cluster } = operator;
  const storages = new Map(IDS.map((id) => [id, memoryStorage()]));
  const hosts = new Map<string, Promise<RaftHost>>();
  const stop = async (id) => (await hosts.get(id))?.close();
  async function restart(id, load?) {
    await stop(id);
    const host = RaftHost.open({
      id,
      ...served,
      storage: storages.get(id),
      transport: cluster.network.transport(id),
      platform: { clock: cluster.clock, random: cluster.clientPlatform.random.stream(id) },
      initialGroups: [{ name: 'default', members: membersOf(IDS) }],
      groups: () => ({ stateMachine: new Loading(load) }),
    });
    hosts.set(id, host);
  }
  return cluster.play(async () => {
    for (const id of IDS) await restart(id);
    for (const host of await Promise.all(hosts.values())) {
      await host.nodes.get('default').ready();
      await host.nodes.get('default').snapshot();
    }
    await script({ operator, restart, stop, hosts, slowly: () => cluster.sleep(LOADING_MS) });
    for (const id of IDS) await stop(id);
  });
}

const starting = (member) => ({
  kind: 'starting',
  member,
  message: expect.stringMatching(/is still starting after 2\d s\.$/),
  advice: expect.stringMatching(/^Wait for it/),
});

it('says that a loading member is starting, and for how long, until it has started', () =>
  withHosts(async ({ operator, restart, slowly }) => {
    await restart('c', slowly);
    await operator.cluster.sleep(20_000);
    expect(await statusOf(operator)).toMatchObject({ code: 1, problems: [starting('c')] });
    const { out } = await operator.run(statusCommand, { interval: '2s' });
    expect(out).toMatch(/^c +c +starting /m);
    expect(out).toContain('except those that are starting');
    await operator.cluster.sleep(LOADING_MS);
    expect(await statusOf(operator)).toMatchObject({ code: 0 });
  }));

it.each([
  [['b', 'c'], 'no-quorum'],
  [IDS, 'no-answer'],
])('advises waiting for %s, without which there is no quorum', (ids, kind) =>
  withHosts(async ({ operator, restart, slowly }) => {
    for (const id of ids) await restart(id, slowly);
    await operator.cluster.sleep(20_000);
    expect(await statusOf(operator)).toMatchObject({
      code: 3,
      problems: [{ kind, advice: `Wait for the start of ${ids.join(', ')}.` }, ...ids.map(starting)],
    });
  }),
);

it('still advises a restart of a member that has failed to open the group', () =>
  withHosts(async ({ operator, restart }) => {
    await restart('c', () => Promise.reject(new Error('a bug')));
    await operator.cluster.sleep(20_000);
    expect(await statusOf(operator)).toMatchObject({
      code: 1,
      problems: [{ kind: 'refused', member: 'c', advice: expect.stringContaining('and restart it') }],
    });
  }));

it('counts from the call of `open` for a group that the program opens later', () =>
  withHosts(async ({ operator, hosts, slowly }) => {
    const host = await hosts.get('c');
    await host.nodes.get('default').close();
    await operator.cluster.sleep(100_000);
    const opening = host.open('default', { stateMachine: new Loading(slowly) });
    await operator.cluster.sleep(20_000);
    expect(await statusOf(operator)).toMatchObject({ code: 1, problems: [starting('c')] });
    await opening;
  }));

it('an admin call waits for members that are starting, but not for a group that none has', () =>
  withHosts(async ({ operator: { cluster }, restart, slowly }) => {
    for (const id of IDS) await restart(id, slowly);
    await cluster.sleep(1000);
    await using admin = connectAdmin({ members: membersOf(IDS), platform: cluster.clientPlatform });
    await expect(admin.group('other').snapshot()).rejects.toMatchObject({ reason: 'unknown-group' });
    await expect(admin.snapshot({ timeoutMs: 5000 })).rejects.toThrow('is still starting after');
    await expect(admin.snapshot({ timeoutMs: 2 * LOADING_MS })).resolves.toBeDefined();
  }));

it("says that a member is receiving the leader's snapshot, and then that it is loading it", () =>
  Operator.play(
    async (operator) => {
      const { cluster } = operator;
      const [behind] = operator.followers;
      await cluster.stop(behind);
      for (let left = 5; left > 0; left -= 1) await cluster.leader.propose(1111);
      await cluster.leader.snapshot();
      await cluster.sleep(30_000);
      cluster.fate = ({ kind, offset, data }) =>
        kind === 'InstallSnapshot' && offset > 0 && data.length > 0 ? 0 : undefined;
      await cluster.start(behind, { ...served, stateMachine: new Loading(() => cluster.sleep(LOADING_MS)) });
      const expectProblem = async (text) => {
        await cluster.sleep(10_000);
        const message = expect.stringMatching(text);
        expect(await statusOf(operator)).toMatchObject({ code: 1, problems: [{ member: behind, message }] });
      };
      await expectProblem(/installing the leader's snapshot, and has received 2 of its \d+ bytes/);
      cluster.fate = () => undefined;
      await expectProblem(/installing the leader's snapshot, and is loading it/);
      await cluster.sleep(LOADING_MS);
      expect(await statusOf(operator)).toMatchObject({ code: 0 });
    },
    () => ({ raft: { snapshotChunkBytes: 2 }, snapshots: { due: () => false, keepEntries: 0 } }),
  ));
