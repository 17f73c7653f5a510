import { deepStrictEqual, rejects } from 'node:assert/strict';
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ReplicaReply, ReplicaRequest, ReplicaSettings } from './replica.ts';

const IDS = ['a', 'b', 'c'];
/** Enough commands for two snapshots, after which a replica that missed them needs a snapshot too. */
const COMMANDS = 50;

/** Runs three replicas as processes, kills the leader, and then kills and restarts all of them. */
export async function checkCluster(folder: string): Promise<void> {
  const members = await freeAddresses();
  const started: Replica[] = [];
  const start = (id: string): Replica => {
    const replica = new Replica({ id, directory: join(folder, id), members });
    started.push(replica);
    return replica;
  };
  const expectCount = async (replicas: readonly Replica[], count: number): Promise<void> => {
    for (const replica of replicas) deepStrictEqual(await replica.ask('read'), { count, isRestored: true });
  };
  try {
    const first = IDS.map(start);
    const leader = await leaderOf(first);
    await increment(leader, 0);
    await rejects(start(leader.id).ask('read'), /is in use by another process/);
    console.log(
      `  ${leader.id} committed ${COMMANDS} commands, and a second process on its directory was refused`,
    );

    await leader.kill();
    const successor = await leaderOf(first.filter((replica) => replica !== leader));
    await increment(successor, COMMANDS);
    console.log(`  ${leader.id} was killed, and ${successor.id} committed ${COMMANDS} more`);

    await expectCount([start(leader.id)], 2 * COMMANDS);
    console.log(`  ${leader.id} restarted and caught up`);

    await Promise.all(started.map((replica) => replica.kill()));
    const second = IDS.map(start);
    await increment(await leaderOf(second), 2 * COMMANDS);
    await expectCount(second, 3 * COMMANDS);
    for (const replica of second) await replica.ask('close');
    console.log('  all three were killed, restarted from their snapshots, and lost nothing');
  } finally {
    await Promise.all(started.map((replica) => replica.kill()));
  }
}

async function increment(leader: Replica, from: number): Promise<void> {
  for (let count = from + 1; count <= from + COMMANDS; count += 1) {
    deepStrictEqual(await leader.ask('increment'), count);
  }
}

/** Waits until one of the replicas leads. For a while they may still name a leader that was killed. */
async function leaderOf(replicas: readonly Replica[]): Promise<Replica> {
  for (let attempt = 0; attempt < 600; attempt += 1) {
    for (const replica of replicas) if ((await replica.ask('leader')) === replica.id) return replica;
    await sleep(100);
  }
  throw new Error('no leader was elected');
}

async function freeAddresses(): Promise<ReplicaSettings['members']> {
  const listeners = IDS.map((id) => ({ id, server: createServer().listen(0, '127.0.0.1') }));
  await Promise.all(listeners.map(({ server }) => once(server, 'listening')));
  const members = listeners.map(({ id, server }) => ({
    id,
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
  }));
  await Promise.all(listeners.map(({ server }) => once(server.close(), 'close')));
  return members;
}

class Replica {
  readonly id: string;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor(settings: ReplicaSettings) {
    this.id = settings.id;
    this.#child = fork(new URL('./replica.js', import.meta.url), [JSON.stringify(settings)]);
    this.#exited = once(this.#child, 'exit');
  }

  async ask(request: ReplicaRequest): Promise<unknown> {
    this.#child.send(request);
    const reply = await Promise.race([
      once(this.#child, 'message').then(([message]) => message as ReplicaReply),
      this.#exited.then((): ReplicaReply => ({ error: 'the process exited' })),
    ]);
    if ('error' in reply) throw new Error(`${this.id}, ${request}: ${reply.error}`);
    return reply.value;
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }
}
