import { join } from 'node:path';
import { RaftNode, type RaftNodeOptions } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it, onTestFinished } from 'vitest';
import recorded from '../../fixtures/0.1.0-1/clusters/recorded.json' with { type: 'json' };
import { kontiki } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { eventually } from '../../support/waiting.ts';
import { Recording } from '../recordings.ts';
import { type Add, type Counted, Counters } from './counters.ts';

// The first build of 0.1.0 recorded whole clusters, with damage and an unfinished membership change.

const recording = new Recording('0.1.0-1', 'clusters');
const clusters = recording.folder;
const ids = ['n1', 'n2', 'n3', 'n4'];

interface Member {
  readonly node: RaftNode<Add, Counted, string, number | null>;
  readonly counters: Counters;
}

/** Opens each of the directories, as its replica would. */
async function open(
  directory: string,
  members: readonly string[],
  storage: { readonly backend?: 'level'; readonly shards?: number } = {},
): Promise<Member[]> {
  const network = memoryNetwork();
  return Promise.all(
    members.map(async (id) => {
      const counters = new Counters();
      const options: RaftNodeOptions<Add, Counted, string, number | null> = {
        id,
        storage: fileStorage({ directory: join(directory, id), ...storage }),
        transport: network.transport(`at-${id}`),
        stateMachine: counters,
        raft: { electionTimeoutMinMs: 400, electionTimeoutMaxMs: 800, heartbeatIntervalMs: 30 },
      };
      const node = await RaftNode.open(options);
      node.on('stopped', () => {});
      onTestFinished(() => node.close());
      return { node, counters };
    }),
  );
}

const stateOf = async ({ node, counters }: Member): Promise<unknown> => {
  await node.read('first');
  return Object.fromEntries(counters.counters);
};

it.each(['files', 'level'] as const)(
  '`verify` reports the recorded terms, votes and entries of the %s backend',
  async (name) => {
    const { directories } = recorded[name];
    const { code, out } = await kontiki('verify', '--json', ...ids.map((id) => join(clusters, name, id)));
    expect(JSON.parse(out).directories).toMatchObject(directories);
    expect(code).toBe(directories.some(({ verdict }) => verdict === 'damaged') ? 1 : 0);
    const inspected = await kontiki(
      'inspect',
      '--group',
      'default',
      '--entries',
      '1..99',
      join(clusters, name, 'n1'),
    );
    expect(inspected).toMatchObject({ code: 0, out: expect.stringContaining('configuration') });
  },
);

it('a cluster with sessions, snapshots, a learner, a retired member and a damaged log continues', async () => {
  const directory = recording.copyOf('files');
  const members = await open(directory, ids, { shards: 2 });
  const { state, configuration, sessions } = recorded.files;
  for (const member of members) expect(await stateOf(member)).toEqual(state);
  for (const { node } of members) expect(node.status().configuration).toEqual(configuration);
  await eventually(() => (members.every(({ node }) => node.status().damage === null) ? true : undefined));

  const leader = await eventually(() => members.find(({ node }) => node.status().role === 'leader'));
  const again = async ({ token, command }: (typeof sessions)['kept']): Promise<unknown> => {
    const session = await leader.node.session({ resume: token });
    return session.retry(command).catch(({ reason }) => reason);
  };
  expect(await again(sessions.kept)).toEqual(sessions.kept.first);
  expect(await again(sessions.keptInLog)).toEqual(sessions.keptInLog.first);
  expect(await again(sessions.dropped)).toBe('result-dropped');
  expect(await again(sessions.closed)).toBe('session-gone');
  expect(await again(sessions.evicted)).toBe('session-gone');
  expect(await stateOf(leader), 'nothing was applied again').toEqual(state);
});

it('a membership change continues from its stored joint configuration', async () => {
  const directory = recording.copyOf('level');
  const members = await open(directory, ids, { backend: 'level' });
  const [{ node }] = members as [Member];
  const { configuration, state } = recorded.level;
  const { voters } = await eventually(() => {
    const { configuration: now } = node.status();
    return now.id !== configuration.id && now.outgoing.length === 0 ? now : undefined;
  });
  expect(voters).toEqual(configuration.voters);
  for (const member of members.filter(({ node: { id } }) => id !== 'n3')) {
    expect(await stateOf(member)).toEqual(state);
  }
});

it('a backup becomes a cluster, which has its sessions', async () => {
  const out = join(temporaryFolder(), 'restored');
  const backup = join(clusters, 'files.backup');
  const { code } = await kontiki('restore', backup, '--out', out, '--member', 'n1=at-n1:1');
  expect(code).toBe(0);
  const [member] = (await open(out, ['n1'])) as [Member];
  expect(await stateOf(member)).toEqual(recorded.files.backup.state);
  const { token, command, first } = recorded.files.sessions.kept;
  const session = await member.node.session({ resume: token });
  expect(await session.retry(command)).toEqual(first);
});
