// Measures linearizable reads when the servers are apart, beside another build and etcd.
import { type ChildProcess, fork } from 'node:child_process';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ServiceOptions } from 'kontiki/service';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import { CALLERS, type Link, schemaWith } from './distance/workload.ts';
import { hasEtcd } from './etcd.ts';
import { etcdCluster } from './peers/outages.ts';
import type { Read, ReaderRequest, ReadFigures } from './processes/reader-process.ts';
import { callChild, killChild } from './support/ipc.ts';
import { median } from './support/percentile.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { sqliteDriverName } from './support/sqlite-driver.ts';
import { row } from './support/table.ts';

const thisBuild = fileURLToPath(new URL('../..', import.meta.url));

/** One reading process for each of three members. In Kontiki a fourth is a client instance beside the last member. */
type Readers = readonly ChildProcess[];

/** Runs the `reads` benchmark. The systems take turns, and each figure is the median of the rounds. */
export function benchReads(
  scratch: string,
  roundTripMs: number,
  { other, short = false }: { readonly other?: string; readonly short?: boolean },
): Promise<void> {
  console.log(
    `\nLinearizable reads on three servers with round trips of ${roundTripMs} ms. A page is five queries.`,
  );
  return inScratchDirectory({ scratch, name: 'reads', bytesFree: 2e9 }, async (directory) => {
    const servers = new Servers(roundTripMs);
    try {
      const systems = new Map([['this', await servers.kontiki(thisBuild, join(directory, 'this'))]]);
      if (other !== undefined)
        systems.set('other', await servers.kontiki(resolve(other), join(directory, 'other')));
      if (await hasEtcd()) systems.set('etcd', await servers.etcd(join(directory, 'etcd')));
      row('', ...systems.keys());
      for (const read of ['get', 'select', 'page'] as const)
        await compare([...systems.values()], read, short);
    } finally {
      await servers.close();
    }
  });
}

async function compare(systems: readonly Readers[], read: Read, isShort: boolean): Promise<void> {
  const columns = systems.map((readers) => ({ readers, rounds: [] as number[][] }));
  for (let round = 0; round <= (isShort ? 1 : 3); round += 1)
    for (const { readers, rounds } of columns) rounds.push(await measure(readers, read, isShort ? 0.4 : 0.7));
  const labels = ['fastest member', 'slowest member', 'client instance', `3 x ${CALLERS} callers`];
  for (const [at, label] of labels.entries()) {
    // The first round is not counted, because V8 is still compiling the hot code.
    const figures = columns.map(({ rounds }) => median(rounds.slice(1).map((round) => round[at] ?? 0)));
    const format = (figure: number): string =>
      at < 3 ? `${figure.toFixed(1)} ms` : `${figure.toFixed(0)}/s`;
    row(`${read}, ${label}`, ...figures.map((figure) => (figure === 0 ? '' : format(figure))));
  }
}

async function measure(readers: Readers, read: Read, loneSeconds: number): Promise<number[]> {
  const ask = (reader: ChildProcess, callers: number, seconds: number): Promise<ReadFigures> =>
    callChild<ReaderRequest, ReadFigures>(reader, { kind: 'measure', read, callers, seconds });
  const together = await Promise.all(
    readers.slice(0, 3).map((reader) => ask(reader, CALLERS, 4 * loneSeconds)),
  );
  // A client instance looks for a nearby member only while it reads.
  for (const client of readers.slice(3)) await ask(client, 4, loneSeconds);
  const lone: number[] = [];
  for (const reader of readers) lone.push((await ask(reader, 1, loneSeconds)).medianMs);
  const [clientMs = 0] = lone.splice(3);
  return [
    Math.min(...lone),
    Math.max(...lone),
    clientMs,
    together.reduce((sum, one) => sum + one.perSecond, 0),
  ];
}

/** Starts systems behind delayed links, and ends all their processes. */
class Servers {
  readonly #roundTripMs: number;
  readonly #proxy = fork(new URL('distance/links-process.js', import.meta.url));
  readonly #closers = [(): Promise<void> => killChild(this.#proxy)];

  constructor(roundTripMs: number) {
    this.#roundTripMs = roundTripMs;
  }

  async kontiki(build: string, directory: string): Promise<Readers> {
    const links = await this.#links();
    const sql = {
      driver: createRequire(import.meta.url).resolve(sqliteDriverName),
      migrations: [schemaWith('INTEGER')],
    };
    const open = (options: ServiceOptions, env: object): Promise<ChildProcess> =>
      this.#reader({ kind: 'open', build, options: { ...options, sql } }, env);
    const endpoints = links.map(({ far }, at) => `n${at}=127.0.0.1:${far}`);
    const members = await Promise.all(
      links.map(({ near }, at) =>
        open(
          { id: `n${at}`, directory: join(directory, `n${at}`), endpoints },
          { KONTIKI_LISTEN: `127.0.0.1:${near}` },
        ),
      ),
    );
    const beside = endpoints.with(2, `n2=127.0.0.1:${links[2]?.near}`);
    return [...members, await open({ id: 'client', endpoints: beside }, { KONTIKI_ROLE: 'client' })];
  }

  async etcd(directory: string): Promise<Readers> {
    const cluster = await etcdCluster(directory, { links: await this.#links() });
    this.#closers.push(cluster.close);
    await Promise.all([0, 1, 2].map(cluster.start));
    await cluster.write();
    return Promise.all(cluster.urls.map((url) => this.#reader({ kind: 'etcd', url })));
  }

  async close(): Promise<void> {
    await Promise.all(this.#closers.map((close) => close()));
  }

  async #links(): Promise<Link[]> {
    const ports = await freePorts(6);
    const links = ports.splice(3).map((near, at) => ({ near, far: ports[at] as number }));
    await callChild(this.#proxy, { kind: 'open', links, roundTripMs: this.#roundTripMs });
    return links;
  }

  async #reader(request: ReaderRequest, variables: object = {}): Promise<ChildProcess> {
    const env = { ...process.env, KONTIKI_LOG_LEVEL: 'error', ...variables };
    const child = fork(new URL('processes/reader-process.js', import.meta.url), { env });
    this.#closers.push(() => killChild(child));
    await callChild(child, request);
    return child;
  }
}
