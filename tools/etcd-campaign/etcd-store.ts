import type { IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Change } from '../../src/coordination/index.ts';
import {
  changesOf,
  compareOf,
  encode,
  entryOf,
  limitOf,
  type Response,
  rangeOf,
  requestOf,
  resultOf,
} from './etcd-messages.ts';
import { EtcdError, type EtcdServer, startEtcdServer } from './etcd-server.ts';
import { type Calls, call, HISTORY_REVISIONS, type Store } from './operations.ts';

const LEASE_SECONDS = 24 * 3600;

/** Kontiki's reason for each of etcd's refusals. */
const REASONS: Readonly<Record<string, string>> = {
  'etcdserver: key is not provided': 'invalid',
  'etcdserver: duplicate key given in txn request': 'duplicate-key',
  'etcdserver: requested lease not found': 'lease-not-found',
  'etcdserver: mvcc: required revision is a future revision': 'future-revision',
  'etcdserver: mvcc: required revision has been compacted': 'compacted',
};

/** Starts an etcd server, and returns its answers in the shape of Kontiki's. */
export async function startEtcd(): Promise<Store> {
  const server = await startEtcdServer();
  const calls = callsOf(server);
  return {
    name: 'etcd',
    run: (operation) =>
      call(calls, operation).catch((error: unknown) => {
        if (error instanceof EtcdError) return { refused: REASONS[error.message] ?? error.message };
        throw error;
      }),
    close: () => server.close(),
  };
}

/** A watch and the changes that it has delivered. */
class EtcdWatch {
  readonly changes: Change<string>[] = [];
  readonly response: IncomingMessage;
  readonly #lines: AsyncIterator<string>;

  constructor(response: IncomingMessage) {
    this.response = response;
    // Closing the server ends the response with an error. `receive` reports an end that comes too early.
    this.#lines = createInterface(response)
      .on('error', () => {})
      [Symbol.asyncIterator]();
  }

  async receive(): Promise<Response> {
    const { done, value } = await this.#lines.next();
    if (done) throw new Error('etcd ended a watch');
    const { result } = JSON.parse(value) as { result: Response };
    this.changes.push(...changesOf(result));
    return result;
  }
}

function callsOf(server: EtcdServer): Calls {
  const watches = new Map<number, EtcdWatch>();
  let revision = 1;
  let compacted = 0;
  let nextPage = {};
  const post = async (path: string, body: object): Promise<Response> => {
    const response = await server.post<Response>(path, body);
    revision = Number(response.header.revision);
    return response;
  };
  /** Kontiki trims its history continuously. etcd is compacted to the same revision when a call depends on it. */
  const trimHistoryFor = async (wanted: number | undefined): Promise<void> => {
    const oldest = revision - HISTORY_REVISIONS;
    if (wanted === undefined || wanted >= oldest || wanted < compacted) return;
    // etcd sends past events in the background, and a compaction would cancel a watch that still waits for them.
    while (/^etcd_debugging_mvcc_slow_watcher_total [1-9]/m.test(await server.metrics())) await sleep(20);
    await post('kv/compaction', { revision: oldest });
    compacted = oldest;
  };
  const readPage = async (request: { revision?: number | undefined }): Promise<object> => {
    await trimHistoryFor(request.revision);
    const { kvs = [], count = 0, more = false } = await post('kv/range', request);
    const entries = kvs.map(entryOf);
    const at = request.revision ?? revision;
    nextPage = { ...request, key: encode(`${entries.at(-1)?.key}\0`), revision: at };
    return { entries, revision: at, count: Number(count), hasMore: more };
  };
  return {
    async get({ key, revision: at }) {
      await trimHistoryFor(at);
      const { kvs = [] } = await post('kv/range', { key: encode(key), revision: at });
      return { entry: kvs.map(entryOf)[0] ?? null };
    },
    range: ({ keys, limit, revision: at }) => readPage({ ...rangeOf(keys), ...limitOf(limit), revision: at }),
    'next-page': () => readPage(nextPage),
    async put({ key, value, lease, ifRevision, previous }) {
      const request = requestOf({ put: key, value, lease, previous });
      const compare = ifRevision === undefined ? null : [compareOf({ key, modRevision: ifRevision })];
      const response =
        compare === null
          ? await post('kv/put', request.request_put as object)
          : (await post('kv/txn', { compare, success: [request] })).responses?.[0]?.response_put;
      if (response === undefined) return { refused: 'condition-failed' };
      return { revision, previous: response.prev_kv === undefined ? null : entryOf(response.prev_kv) };
    },
    async delete({ keys, previous }) {
      const { deleted = 0, prev_kvs = [] } = await post('kv/deleterange', {
        ...rangeOf(keys),
        prev_kv: previous,
      });
      return { revision, deleted: Number(deleted), previous: prev_kvs.map(entryOf) };
    },
    async transaction({ compare = [], success = [], failure = [] }) {
      const { succeeded = false, responses = [] } = await post('kv/txn', {
        compare: compare.map(compareOf),
        success: success.map(requestOf),
        failure: failure.map(requestOf),
      });
      return { revision, succeeded, results: responses.map(resultOf) };
    },
    grant: async ({ lease }) => ({
      lease: Number((await post('lease/grant', { ID: lease, TTL: LEASE_SECONDS })).ID),
    }),
    async revoke({ lease }) {
      await post('lease/revoke', { ID: lease });
      return { revision };
    },
    async 'lease-keys'({ lease }) {
      const { TTL, keys = [] } = await post('lease/timetolive', { ID: lease, keys: true });
      // etcd lists a lease's keys in no particular order.
      const sorted = keys.map((key) => Buffer.from(key, 'base64')).sort(Buffer.compare);
      return { keys: TTL === '-1' ? null : sorted.map(String) };
    },
    async watch({ watch, keys, fromRevision }) {
      await trimHistoryFor(fromRevision);
      const request = { create_request: { ...rangeOf(keys), start_revision: fromRevision } };
      const opened = new EtcdWatch(await server.stream('watch', request));
      await opened.receive();
      // etcd first confirms every watch, and then cancels it if it starts too early.
      if (
        fromRevision !== undefined &&
        fromRevision < compacted &&
        (await opened.receive()).compact_revision
      ) {
        opened.response.destroy();
        return { refused: 'compacted' };
      }
      watches.set(watch, opened);
      return {};
    },
    async 'read-watch'({ watch, revision: last }) {
      const opened = watches.get(watch) as EtcdWatch;
      while ((opened.changes.at(-1)?.revision ?? 0) < last) {
        if ((await opened.receive()).compact_revision) return { refused: 'compacted' };
      }
      opened.response.destroy();
      watches.delete(watch);
      const revisions: { revision: number; changes: Change<string>[] }[] = [];
      for (const change of opened.changes) {
        if (revisions.at(-1)?.revision !== change.revision)
          revisions.push({ revision: change.revision, changes: [] });
        revisions.at(-1)?.changes.push(change);
      }
      return { revisions };
    },
  };
}
