import { once } from 'node:events';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { kvServer } from '../../examples/kv/http.ts';
import { HttpAddresses, type KvNode, publishHttpAddresses } from '../../examples/kv/http-addresses.ts';
import { type Command, type Query, type Result, Store } from '../../examples/kv/store.ts';
import { RaftNode, type RaftNodeOptions } from '../../src/index.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { type MemoryNetwork, memoryNetwork } from '../../src/transport/index.ts';
import { eventually } from './kv-cluster.ts';

type StartupOptions = Pick<RaftNodeOptions<Command, Result, Query, string | null>, 'bootstrap' | 'join'>;

const fast = { electionTimeoutMinMs: 200, electionTimeoutMaxMs: 400, heartbeatIntervalMs: 20 };

/** One replica of the example, with its HTTP server, running in the test process. */
class Replica {
  readonly node: KvNode;
  readonly http: string;
  readonly #server: Server;

  private constructor(node: KvNode, server: Server, http: string) {
    this.node = node;
    this.#server = server;
    this.http = http;
  }

  static async open(network: MemoryNetwork, id: string, startup: StartupOptions): Promise<Replica> {
    const store = new Store();
    const node: KvNode = await RaftNode.open<Command, Result, Query, string | null>({
      id,
      storage: memoryStorage(),
      transport: network.transport(id),
      stateMachine: store,
      raft: fast,
      ...startup,
    });
    // The addresses that the flags would supply. The list is empty, because the port is only known once the
    // server listens.
    const known: { id: string; raft: string; http: string }[] = [];
    const server = kvServer(node, store, new HttpAddresses(node, known)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const http = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    publishHttpAddresses(node, new HttpAddresses(node, [{ id, raft: id, http }]), pino({ level: 'silent' }));
    return new Replica(node, server, http);
  }

  async request(
    method: string,
    path: string,
    body?: string,
  ): Promise<{ status: number; location: string | null; json: ResponseBody }> {
    const response = await fetch(`http://${this.http}${path}`, {
      method,
      ...(body === undefined ? {} : { body }),
      redirect: 'manual',
    });
    const json = (await response.json()) as ResponseBody;
    return { status: response.status, location: response.headers.get('location'), json };
  }

  async close(): Promise<void> {
    this.#server.close();
    this.#server.closeAllConnections();
    await this.node.close();
  }
}

/** The JSON body of a response. Which fields are present depends on the route and the outcome. */
interface ResponseBody {
  readonly error?: string;
  readonly reason?: string;
  readonly voters?: readonly { readonly id: string; readonly metadata?: Readonly<Record<string, string>> }[];
  readonly learners?: readonly { readonly id: string }[];
  readonly configuration?: { readonly id: string };
  readonly change?: { readonly progress: { readonly phase: string } } | null;
  readonly newcomers?: readonly { readonly id: string; readonly answer: string }[];
}

let network: MemoryNetwork;
let leader: Replica;
const open = new Set<Replica>();

async function openReplica(id: string, startup: StartupOptions): Promise<Replica> {
  const replica = await Replica.open(network, id, startup);
  open.add(replica);
  return replica;
}

beforeEach(async () => {
  network = memoryNetwork();
  leader = await openReplica('a', { bootstrap: { members: [{ id: 'a', address: 'a' }] } });
  await eventually('the leader has published its HTTP address', 10_000, async () => {
    const { configuration, change } = leader.node.status();
    return configuration.voters[0]?.metadata?.http === leader.http && change === null ? true : null;
  });
});

afterEach(async () => {
  await Promise.all([...open].map((replica) => replica.close()));
  open.clear();
});

const join: StartupOptions = { join: { seeds: [{ id: 'a', address: 'a' }] } };

async function newcomer(id: string): Promise<Replica> {
  const replica = await openReplica(id, join);
  await eventually(`${id} has asked to join`, 10_000, async () =>
    leader.node.status().newcomers.some((one) => one.id === id) ? true : null,
  );
  return replica;
}

it('a value that is not UTF-8 is refused, and is not stored with other characters', async () => {
  const put = (body: Buffer) => fetch(`http://${leader.http}/keys/name`, { method: 'PUT', body });
  expect((await put(Buffer.from('Zoë', 'latin1'))).status).toBe(400);
  expect(await (await put(Buffer.from('Zoë'))).json()).toEqual({ previous: null });
});

it("an error's text goes to the log, and not to the caller", async () => {
  using log = vi.spyOn(console, 'error').mockImplementation(() => {});
  using _read = vi.spyOn(leader.node, 'read').mockRejectedValue(new Error('/srv/secret'));
  const { status, json } = await leader.request('GET', '/keys/name');
  expect([status, json]).toEqual([500, { error: 'the request has failed' }]);
  expect(log).toHaveBeenCalledWith(expect.stringContaining('/srv/secret'));
});

describe('a malformed membership request gets status 400 and a description of the expected input', () => {
  it.each([
    ['POST', '/members', 'add n4', 'expected JSON such as {"add":[{"id":"n4"}]}'],
    ['POST', '/members', '{}', 'expected at least one of add, promote, demote, remove, replace, update'],
    ['POST', '/members', '{"add":["n4"]}', 'add[0]'],
    ['POST', '/members', '{"add":[{"id":"n4","role":"king"}]}', 'add[0].role'],
    ['POST', '/members', '{"banish":["n4"]}', 'banish'],
    ['POST', '/members?timeoutMs=0', '{"remove":["b"]}', 'timeoutMs: expected a positive integer, found "0"'],
  ])('%s %s %s', async (method, path, body, expected) => {
    const { status, json } = await leader.request(method, path, body);
    expect(json.error).toContain(expected);
    expect(status).toBe(400);
  });
});

describe('a membership change that the cluster refuses gets status 409 and the reason', () => {
  it.each([
    ['DELETE', '/members/nobody', undefined, 'unknown-member'],
    ['DELETE', '/members/a', undefined, 'no-voters-left'],
    ['POST', '/members', '{"add":[{"id":"a"}]}', 'already-member'],
    ['POST', '/members?expected=99.9', '{"update":[{"id":"a","metadata":{}}]}', 'configuration-changed'],
    ['POST', '/members?timeoutMs=50', '{"add":[{"id":"nobody"}]}', 'newcomer-not-heard'],
  ])('%s %s %s: %s', async (method, path, body, reason) => {
    const { status, json } = await leader.request(method, path, body);
    expect(json.reason).toBe(reason);
    expect(status).toBe(409);
  });
});

it('a member can be added, listed, promoted and removed, and each response is the current configuration', async () => {
  await newcomer('b');
  const waiting = await leader.request('GET', '/members');
  expect(waiting.json.newcomers).toMatchObject([{ id: 'b', answer: 'waiting-for-operator' }]);
  const added = await leader.request('POST', '/members', '{"add":[{"id":"b","role":"learner"}]}');
  expect(added.status).toBe(200);
  expect(added.json.learners?.map(({ id }) => id)).toEqual(['b']);
  const promoted = await leader.request('POST', '/members', '{"promote":["b"]}');
  expect(promoted.json.voters?.map(({ id }) => id)).toEqual(['a', 'b']);
  const listed = await leader.request('GET', '/members');
  expect(listed.json).toMatchObject({ configuration: promoted.json, change: null });
  const removed = await leader.request('DELETE', '/members/b');
  expect(removed.status).toBe(200);
  expect(removed.json.voters?.map(({ id }) => id)).toEqual(['a']);
});

it('a member that joined later redirects to the leader, using the address in the membership metadata', async () => {
  const other = await newcomer('b');
  await leader.request('POST', '/members', '{"add":[{"id":"b"}]}');
  await eventually('b knows the leader', 10_000, async () => other.node.status().leader);
  for (const [method, path] of [
    ['DELETE', '/members/b?timeoutMs=100'],
    ['PUT', '/keys/k'],
  ] as const) {
    const { status, location } = await other.request(method, path);
    expect(status).toBe(307);
    expect(location).toBe(`http://${leader.http}${path}`);
  }
});

it('a membership change that times out gets status 504, is listed as in progress, and blocks other changes', async () => {
  const gone = await newcomer('b');
  await gone.close();
  open.delete(gone);
  const late = await leader.request('POST', '/members?timeoutMs=100', '{"add":[{"id":"b"}]}');
  expect(late.status).toBe(504);
  const listed = await leader.request('GET', '/members');
  expect(listed.json.change?.progress.phase).toBe('catching-up');
  const refused = await leader.request('POST', '/members', '{"update":[{"id":"a","metadata":{"rack":"1"}}]}');
  expect(refused.status).toBe(409);
  expect(refused.json.reason).toBe('change-in-progress');
});

it('an unsupported method on /members gets status 405 and the list of allowed methods', async () => {
  const put = await leader.request('PUT', '/members', '');
  expect(put.status).toBe(405);
  expect(put.json.error).toBe('method PUT is not allowed; use GET, POST');
  const { status, json } = await leader.request('GET', '/members/a');
  expect(status).toBe(405);
  expect(json.error).toBe('method GET is not allowed; use DELETE');
});
