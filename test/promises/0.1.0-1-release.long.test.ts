import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as present from 'kontiki';
import * as presentStorage from 'kontiki/storage';
import * as presentTransport from 'kontiki/transport';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import { eventually } from '../node/nodes.ts';
import { type Add, type Counted, Counters } from './programs/counter.ts';
import { builtRelease, noHistory } from './releases.ts';

// Replicas of 0.1.0-1 and of this one are one cluster (docs/promises.md).

interface Release {
  readonly name: '0.1.0-1' | 'present';
  readonly RaftNode: typeof present.RaftNode;
  readonly snapshotPolicy: typeof present.snapshotPolicy;
  readonly fileStorage: typeof presentStorage.fileStorage;
  readonly tcpTransport: typeof presentTransport.tcpTransport;
}

async function releases(): Promise<{ '0.1.0-1': Release; present: Release } | null> {
  const folder = await builtRelease('0.1.0-1');
  if (folder === null) return null;
  const paths = ['index', 'storage/index', 'transport/index'].map((path) => `${folder}/dist/src/${path}.js`);
  const modules = await Promise.all(paths.map((path) => import(path)));
  return {
    '0.1.0-1': Object.assign({ name: '0.1.0-1' }, ...modules),
    present: { name: 'present', ...present, ...presentStorage, ...presentTransport },
  };
}

type Node = present.RaftNode<Add, Counted, string, number | null>;

/** Replicas on directories and sockets, each as the release that it was last opened with. */
class Cluster {
  readonly nodes = new Map<string, { readonly node: Node; readonly release: Release['name'] }>();
  /** Rejects once a replica does not take what another one says. */
  readonly refused: Promise<never>;
  #refuse: (error: Error) => void = () => {};
  readonly #directory: string;
  readonly #members: readonly present.BootstrapMember[];

  constructor(directory: string, ports: readonly number[]) {
    this.refused = new Promise((_, reject) => {
      this.#refuse = reject;
    });
    this.#directory = directory;
    this.#members = ports.map((port, at) => ({ id: `n${at + 1}`, address: `127.0.0.1:${port}` }));
  }

  async open(id: string, release: Release): Promise<Node> {
    const { address } = this.#members.find((member) => member.id === id) ?? { address: '' };
    const founders = this.#members.slice(0, 3);
    const node: Node = await release.RaftNode.open<Add, Counted, string, number | null>({
      id,
      storage: release.fileStorage({ directory: join(this.#directory, id) }),
      transport: release.tcpTransport({ listen: address, reconnect: { toMs: 100 } }),
      stateMachine: new Counters(),
      snapshots: release.snapshotPolicy({ entries: 20, keepEntries: 5 }),
      raft: { electionTimeoutMinMs: 1_000, electionTimeoutMaxMs: 1_500, heartbeatIntervalMs: 50 },
      metadata: { at: address },
      ...(founders.some((founder) => founder.id === id)
        ? { bootstrap: { members: founders } }
        : { join: { seeds: founders } }),
    });
    node.on('transport', (event) => {
      if (event.kind === 'connected' || event.kind === 'disconnected') return;
      const why = event.kind === 'refused' ? event.message : event.reason;
      this.#refuse(new Error(`${id}, of the ${release.name} release: ${why}`));
    });
    node.on('stopped', ({ error }) => void (error && this.#refuse(error)));
    this.nodes.set(id, { node, release: release.name });
    return node;
  }

  async close(id: string): Promise<void> {
    await this.nodes.get(id)?.node.close();
    this.nodes.delete(id);
  }

  leader(): Promise<Node> {
    return eventually(
      () => [...this.nodes.values()].find(({ node }) => node.status().role === 'leader')?.node,
    );
  }

  async lead(id: string): Promise<Node> {
    const leader = await this.leader();
    if (leader.id !== id) await leader.transferLeadership(id);
    return this.leader();
  }
}

async function clusterOf(size: number): Promise<Cluster> {
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-both-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const cluster = new Cluster(directory, await freePorts(size));
  onTestFinished(
    async () => void (await Promise.all([...cluster.nodes.keys()].map((id) => cluster.close(id)))),
  );
  return cluster;
}

/** One client with one session: whatever becomes of its leader, each command is applied once. */
class Writer {
  answered = 0;
  isStopping = false;
  #token: present.SessionToken | null = null;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async run(): Promise<void> {
    while (!this.isStopping) {
      const leader = await this.#cluster.leader();
      try {
        await this.#write(leader);
        this.answered += 1;
      } catch (error) {
        // Of whichever release it is: its leader leads no more, or left.
        if (!/^KONTIKI_/.test((error as { code?: string }).code ?? '')) throw error;
      }
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }

  async #write(leader: Node): Promise<void> {
    const session = await leader.session(this.#token === null ? {} : { resume: this.#token });
    const command = { name: 'written', by: 1 };
    const answer = session.unanswered.length > 0 ? session.retry(command) : session.propose(command);
    this.#token = session.token;
    await answer;
    this.#token = session.token;
  }
}

it('a cluster is upgraded one replica at a time under writes, and one goes back', async (context) => {
  const both = await releases();
  if (both === null) return context.skip(noHistory);
  const cluster = await clusterOf(5);
  const founders = ['n1', 'n2', 'n3'];
  await Promise.all(founders.map((id) => cluster.open(id, both['0.1.0-1'])));
  const writer = new Writer(cluster);
  const writing = writer.run();
  const goesOn = async (): Promise<void> => {
    const before = writer.answered;
    await eventually(() => (writer.answered > before + 5 ? true : undefined));
  };
  const reopen = async (id: string, release: Release): Promise<void> => {
    await cluster.close(id);
    await cluster.open(id, release);
    await goesOn();
  };

  /** Led by `id`, whose snapshot it gets. */
  const letIn = async (newcomer: string, release: Release, id: string): Promise<void> => {
    await cluster.open(newcomer, release);
    await cluster.lead(id);
    await goesOn();
    await (await cluster.leader()).changeMembership({ add: [{ id: newcomer }] });
  };

  const roll = async (): Promise<void> => {
    await goesOn();
    await reopen('n1', both.present);
    await letIn('n4', both.present, 'n2');
    await letIn('n5', both['0.1.0-1'], 'n1');
    for (const id of ['n2', 'n3', 'n5']) await reopen(id, both.present);
    // `npm run campaign` takes all of them back, again and again.
    await reopen('n1', both['0.1.0-1']);
  };
  await Promise.race([roll(), cluster.refused]);

  writer.isStopping = true;
  await writing;
  for (const { node } of cluster.nodes.values()) expect(await node.read('written')).toBe(writer.answered);
});

it.for([
  { founder: '0.1.0-1', others: 'present' },
  { founder: 'present', others: '0.1.0-1' },
] as const)(
  'a replica of the $founder release founds a cluster with two of the $others one',
  async (mix, context) => {
    const both = await releases();
    if (both === null) return context.skip(noHistory);
    const cluster = await clusterOf(3);
    await cluster.open('n1', both[mix.founder]);
    for (const id of ['n2', 'n3']) await cluster.open(id, both[mix.others]);
    const write = async (): Promise<void> =>
      void (await (await cluster.leader()).propose({ name: 'written', by: 1 }));
    await Promise.race([write(), cluster.refused]);
    for (const { node } of cluster.nodes.values()) expect(await node.read('written')).toBe(1);
  },
);

it('a command is handed to a leader of this release, and refused where 0.1.0-1 leads', async (context) => {
  const both = await releases();
  if (both === null) return context.skip(noHistory);
  const cluster = await clusterOf(3);
  await cluster.open('n1', both['0.1.0-1']);
  const [second, third] = [await cluster.open('n2', both.present), await cluster.open('n3', both.present)];
  const write = async (node: Node, leader: string): Promise<unknown> => {
    await cluster.lead(leader);
    await eventually(() => (node.status().leader?.id === leader ? true : undefined));
    return node.propose({ name: 'written', by: 1 }, { forward: true }).catch((error: unknown) => error);
  };
  const all = async (): Promise<void> => {
    expect(await write(second, 'n1')).toMatchObject({ code: 'KONTIKI_NOT_LEADER', leader: { id: 'n1' } });
    expect(await write(third, 'n2')).toMatchObject({ value: 1 });
    expect(await write(second, 'n1')).toMatchObject({ code: 'KONTIKI_NOT_LEADER' });
    expect(await second.read('written')).toBe(1);
  };
  await Promise.race([all(), cluster.refused]);
});
