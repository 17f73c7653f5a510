import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Client, connect } from 'kontiki/client';
import { expect } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { temporaryFolder } from '../support/folders.ts';
import { certificateOf } from '../transport/certificates.ts';

const IDS = ['n1', 'n2', 'n3'] as const;
type Id = (typeof IDS)[number];

/** The final report of the client process. */
export interface WriterReport {
  /** The last acknowledged number of each writer. */
  readonly acknowledged: Readonly<Record<string, number>>;
  readonly failures: readonly string[];
  /**
   * The cluster's state for each writer: the last number applied in sequence, and how many arrived out of
   * sequence.
   */
  readonly applied: Readonly<Record<string, { readonly applied: number; readonly outOfOrder: number }>>;
}

/** Asserts that every acknowledged write was applied exactly once, and that nothing else was applied. */
export function expectExactlyOnce({ acknowledged, applied, failures }: WriterReport): void {
  expect(failures).toEqual([]);
  expect(acknowledged).not.toEqual({});
  const once = Object.entries(acknowledged).map(([writer, number]) => [
    writer,
    { applied: number, outOfOrder: 0 },
  ]);
  expect(applied).toEqual(Object.fromEntries(once));
}

/** Three replica processes connected over TLS, and a client process that writes continuously. */
export class ProcessCluster {
  readonly #directory = temporaryFolder();
  readonly #replicas = new Map<Id, ChildProcess>();
  #members: { id: string; address: string }[] = [];
  #writer: ChildProcess | null = null;
  /** A client in the test process, used to find the leader. */
  #observer: Client<never, unknown, void, unknown> | null = null;

  static async start(writers: number): Promise<ProcessCluster> {
    const cluster = new ProcessCluster();
    mkdirSync(join(cluster.#directory, 'certificates'));
    for (const holder of ['ca.pem', ...[...IDS, 'client'].flatMap((one) => [`${one}.key`, `${one}.pem`])]) {
      cluster.#install(holder, holder);
    }
    const ports = await freePorts(IDS.length);
    cluster.#members = IDS.map((id, i) => ({ id, address: `127.0.0.1:${ports[i]}` }));
    await Promise.all(IDS.map((id) => cluster.open(id)));
    cluster.#observer = connect({ members: cluster.#members, tls: certificateOf('client') });
    cluster.#writer = cluster.#fork('writer', [JSON.stringify(cluster.#members), String(writers)]);
    await once(cluster.#writer, 'message');
    return cluster;
  }

  async leader(): Promise<Id> {
    const leader = await this.#observer?.waitForLeader({ timeoutMs: 30_000 });
    const id = IDS.find((one) => one === leader?.id);
    if (id === undefined) throw new Error(`unexpected leader ${leader?.id}`);
    return id;
  }

  /** Starts a replica process, and resolves once its `ready()` has resolved. */
  async open(id: Id): Promise<void> {
    const { address = '' } = this.#members.find((one) => one.id === id) ?? {};
    const replica = this.#fork('replica', [JSON.stringify(this.#members)], [id, address]);
    this.#replicas.set(id, replica);
    await once(replica, 'message');
  }

  async stop(id: Id, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const replica = this.#replicas.get(id);
    if (replica === undefined) throw new Error(`${id} is not running`);
    const ended = once(replica, 'exit');
    replica.kill(signal);
    await ended;
  }

  /** Assigns the replica a new port, which it uses from its next start. */
  async move(id: Id): Promise<void> {
    const [port] = await freePorts(1);
    const moved = { id, address: `127.0.0.1:${port}` };
    this.#members = this.#members.map((one) => (one.id === id ? moved : one));
  }

  /** Performs a rolling restart: each replica is ready again before the next one is stopped. */
  async restartAll({ isMoved }: { readonly isMoved: boolean }): Promise<void> {
    for (const id of IDS) {
      await this.stop(id, 'SIGTERM');
      if (isMoved) await this.move(id);
      await this.open(id);
    }
  }

  renewCertificates(): void {
    for (const holder of [...IDS, 'client']) {
      for (const part of ['key', 'pem']) this.#install(`${holder}-renewed.${part}`, `${holder}.${part}`);
    }
  }

  /** Returns the client's longest gap between acknowledgements since the previous call, in milliseconds. */
  longestGapMs(): Promise<number> {
    return this.#ask('gap');
  }

  /** Stops the client's writes, and returns its report with the cluster's final state. */
  outcome(): Promise<WriterReport> {
    return this.#ask('stop');
  }

  async close(): Promise<void> {
    await this.#observer?.close();
    for (const child of [...this.#replicas.values(), this.#writer]) child?.kill('SIGKILL');
  }

  async #ask<Answer>(what: 'gap' | 'stop'): Promise<Answer> {
    const writer = this.#writer;
    if (writer === null) throw new Error('the client process is not running');
    const answered = once(writer, 'message') as Promise<[Answer]>;
    writer.send(what);
    return (await answered)[0];
  }

  #install(from: string, to: string): void {
    const fixture = fileURLToPath(new URL(`../fixtures/tls/${from}`, import.meta.url));
    copyFileSync(fixture, join(this.#directory, 'certificates', to));
  }

  #fork(program: string, after: readonly string[], before: readonly string[] = []): ChildProcess {
    const path = fileURLToPath(new URL(`./programs/${program}.mjs`, import.meta.url));
    return fork(path, [...before, this.#directory, ...after], { execArgv: [] });
  }
}
