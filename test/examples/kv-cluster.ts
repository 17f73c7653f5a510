import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { formatMembers, type KvMember } from '../../examples/kv/member-list.ts';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import type { Configuration, Metrics, NodeStatus } from '../../src/index.ts';
import { eventually as poll } from '../support/waiting.ts';
import { BlockingProxy } from './blocking-proxy.ts';

const SERVER = fileURLToPath(new URL('../../dist/examples/kv/server.js', import.meta.url));

/** The command-line flags that make a replica bootstrap or join the cluster. */
type StartupFlags = readonly string[];

/** A cluster of examples/kv replicas, each in a real process. It starts with three, and `join` adds more. */
export class KvCluster {
  /** The replicas that tests send requests to. `waitForExit` removes a replica from this list. */
  members: readonly KvMember[];
  readonly output: string[] = [];
  readonly #directory: string;
  readonly #flags: readonly string[];
  readonly #startupFlags = new Map<string, StartupFlags>();
  readonly #children = new Map<string, ChildProcess>();
  readonly #proxies = new Map<string, BlockingProxy>();

  private constructor(members: readonly KvMember[], directory: string, flags: readonly string[]) {
    this.members = members;
    this.#directory = directory;
    this.#flags = flags;
  }

  static async start(
    directory: string,
    backend: 'files' | 'level',
    flags: readonly string[] = [],
  ): Promise<KvCluster> {
    return KvCluster.startOn(directory, backend, await allocateMembers(['n1', 'n2', 'n3']), flags);
  }

  /** Starts a cluster with the given members. Their data directories may already exist. */
  static startOn(
    directory: string,
    backend: 'files' | 'level',
    members: readonly KvMember[],
    flags: readonly string[] = [],
  ): KvCluster {
    const cluster = new KvCluster(members, directory, ['--backend', backend, ...flags]);
    for (const { id } of members) {
      cluster.#startupFlags.set(id, ['--members', formatMembers(members)]);
      cluster.spawn(id);
    }
    return cluster;
  }

  /** Like `start`, but Raft traffic to each replica goes through a proxy that the test can block. */
  static async startBehindProxies(directory: string, flags: readonly string[]): Promise<KvCluster> {
    const members = await allocateMembers(['n1', 'n2', 'n3']);
    const listenPorts = await freePorts(members.length);
    const cluster = new KvCluster(members, directory, ['--backend', 'files', ...flags]);
    for (const [at, { id, raft }] of members.entries()) {
      const listen = `127.0.0.1:${listenPorts[at]}`;
      cluster.#proxies.set(id, await BlockingProxy.open(raft, listen));
      cluster.#startupFlags.set(id, ['--members', formatMembers(members), '--listen', listen]);
      cluster.spawn(id);
    }
    return cluster;
  }

  /** Blocks all Raft traffic to the given replicas. */
  blockTrafficTo(...ids: readonly string[]): void {
    for (const id of ids) this.#proxies.get(id)?.block();
  }

  unblockTraffic(): void {
    for (const line of this.#proxies.values()) line.unblock();
  }

  /**
   * Starts a process that uses the directory `name` and asks the member `seedId` to join as `id`. It is not
   * added to `members`, so tests send it no requests.
   */
  async startUnlisted(name: string, id: string, seedId: string): Promise<void> {
    const [self] = await allocateMembers([id]);
    if (self === undefined) throw new Error('no free ports');
    this.#start(name, { id, directory: name, startupFlags: this.#joinFlags(self, seedId) });
  }

  /**
   * Starts a new replica that knows only the Raft address of the member `seedId`, and adds it to `members`.
   */
  async join(id: string, seedId: string): Promise<void> {
    const [self] = await allocateMembers([id]);
    if (self === undefined) throw new Error('no free ports');
    this.#startupFlags.set(id, this.#joinFlags(self, seedId));
    this.members = [...this.members, self];
    this.spawn(id);
  }

  /**
   * Starts or restarts a replica with its original flags.
   *
   * @param server - The path of the server program, which may be from another release.
   */
  spawn(id: string, server = SERVER): void {
    this.#start(id, { id, directory: id, startupFlags: this.#startupFlags.get(id) ?? [] }, server);
  }

  async kill(id: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#children.get(id);
    if (child === undefined || hasExited(child)) return;
    const exited = once(child, 'exit');
    child.kill(signal);
    await exited;
  }

  /** Pauses the replica's process with `SIGSTOP` until `resume` is called. */
  pause(id: string): void {
    this.#children.get(id)?.kill('SIGSTOP');
  }

  resume(id: string): void {
    this.#children.get(id)?.kill('SIGCONT');
  }

  /**
   * Simulates disk loss for a killed replica by renaming its directory. `startOnWipedDisk` can still use the
   * old data.
   */
  async wipe(id: string): Promise<void> {
    await rename(join(this.#directory, id), join(this.#directory, `${id}.old`));
  }

  /**
   * Starts an extra process on the directory that `wipe` took from the replica `id`, and returns its exit
   * code.
   */
  async startOnWipedDisk(id: string, seedId: string, withinMs: number): Promise<number | null> {
    const name = `${id}.old`;
    await this.startUnlisted(name, id, seedId);
    return this.waitForExit(name, withinMs);
  }

  /** Waits for a replica to exit by itself, removes it from `members`, and returns its exit code. */
  async waitForExit(id: string, withinMs: number): Promise<number | null> {
    const child = this.#children.get(id);
    if (child === undefined) throw new Error(`${id} was never started`);
    if (!hasExited(child)) await once(child, 'exit', { signal: AbortSignal.timeout(withinMs) });
    this.members = this.members.filter((member) => member.id !== id);
    return child.exitCode;
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#children.keys()].map((id) => this.kill(id)));
    for (const line of this.#proxies.values()) line.close();
  }

  /** Sends a GET request to a replica and returns the JSON response, or null if the request fails. */
  async get<T>(id: string, path: string): Promise<T | null> {
    const member = this.members.find((m) => m.id === id);
    try {
      const response = await fetch(`http://${member?.http}${path}`, { signal: AbortSignal.timeout(1_000) });
      return (await response.json()) as T;
    } catch {
      return null;
    }
  }

  status(id: string): Promise<(NodeStatus & { readonly metrics: Metrics }) | null> {
    return this.get(id, '/status');
  }

  /**
   * Sends a write to `id` and returns the leader that the response indicates: `id` itself, or the redirect
   * target.
   */
  async leaderAccordingTo(id: string): Promise<string | undefined> {
    const member = this.members.find((m) => m.id === id);
    const response = await fetch(`http://${member?.http}/keys/probe`, {
      method: 'PUT',
      body: '',
      redirect: 'manual',
      signal: AbortSignal.timeout(20_000),
    });
    const location = response.headers.get('location');
    if (response.status !== 307) return response.ok ? id : undefined;
    return this.members.find(({ http }) => location === `http://${http}/keys/probe`)?.id;
  }

  /**
   * Changes the membership through the replica `at`. Retries on a 503, and while the change is refused
   * because another change is in progress or the leader is new.
   *
   * @throws Error containing the response, if the change fails for any other reason.
   */
  async changeMembers(
    at: string,
    method: 'POST' | 'DELETE',
    path: string,
    body?: unknown,
  ): Promise<Configuration> {
    const member = this.members.find((m) => m.id === at);
    return eventually(`${method} ${path} ${JSON.stringify(body)}`, 60_000, async () => {
      const response = await fetch(`http://${member?.http}${path}`, {
        method,
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
        signal: AbortSignal.timeout(60_000),
      });
      const answer = (await response.json()) as Configuration & { reason?: string };
      if (response.ok) return answer;
      const isRetryable = response.status === 503 || TRANSIENT.has(answer.reason ?? '');
      const summary = `${response.status} ${JSON.stringify(answer)}`;
      if (!isRetryable) throw new Error(summary);
      this.output.push(`${method} ${path} at ${at}: ${summary}\n`);
      return null;
    });
  }

  /**
   * Waits until a replica reports that it is the leader, and returns its id. If several do, the highest term
   * wins.
   */
  async leader(withinMs = 60_000): Promise<string> {
    return eventually('a leader is elected', withinMs, async () => {
      let found: { id: string; term: number } | null = null;
      for (const { id } of this.members) {
        const status = await this.status(id);
        if (status?.role === 'leader' && status.term > (found?.term ?? 0)) found = { id, term: status.term };
      }
      return found?.id ?? null;
    });
  }

  /**
   * Waits until all members have the same applied index, and returns each member's values. Stop all writers
   * first.
   */
  async agreedValues(): Promise<Map<string, Readonly<Record<string, string>>>> {
    return eventually('all replicas agree', 60_000, async () => {
      const ids = this.members.map(({ id }) => id);
      const dumps = await Promise.all(
        ids.map((id) => this.get<{ appliedIndex: number; values: Record<string, string> }>(id, '/dump')),
      );
      const agreed = dumps.every((dump) => dump !== null && dump.appliedIndex === dumps[0]?.appliedIndex);
      return agreed ? new Map(ids.map((id, i) => [id, dumps[i]?.values ?? {}])) : null;
    });
  }

  #joinFlags({ raft, http }: KvMember, seedId: string): StartupFlags {
    const seed = this.members.find((member) => member.id === seedId);
    if (seed === undefined) throw new Error(`the seed ${seedId} is not a member`);
    return ['--join', `${seed.id}=${seed.raft}`, '--raft', raft, '--http', http];
  }

  #start(
    name: string,
    as: { readonly id: string; readonly directory: string; readonly startupFlags: StartupFlags },
    server = SERVER,
  ): void {
    const child = spawn(
      process.execPath,
      [
        server,
        ...['--id', as.id, '--dir', join(this.#directory, as.directory), '--log-level', 'warn'],
        ...as.startupFlags,
        ...this.#flags,
      ],
      { stdio: ['ignore', 'pipe', 'pipe'] },
    );
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (text: Buffer) => this.output.push(`${name}: ${text.toString('utf8')}`));
    }
    this.#children.set(name, child);
  }
}

const TRANSIENT: ReadonlySet<string> = new Set(['term-not-committed', 'change-in-progress']);

export async function allocateMembers(ids: readonly string[]): Promise<KvMember[]> {
  const ports = await freePorts(2 * ids.length);
  return ids.map((id, i) => ({
    id,
    raft: `127.0.0.1:${ports[i]}`,
    http: `127.0.0.1:${ports[i + ids.length]}`,
  }));
}

function hasExited(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

/**
 * Polls until the result is not null, and returns that result.
 *
 * @throws Error containing `what` if `withinMs` passes first.
 */
export function eventually<T>(what: string, withinMs: number, get: () => Promise<T | null>): Promise<T> {
  return poll<T>(async () => (await get()) ?? undefined, { what, withinMs, everyMs: 20 });
}
