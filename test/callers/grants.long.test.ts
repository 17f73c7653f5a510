import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RaftHost, RaftNode } from 'kontiki';
import { coordination } from 'kontiki/coordination';
import { sqlDatabase } from 'kontiki/sqlite';
import { memoryStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { describe, expect, it, onTestFinished } from 'vitest';
import { CallerGate } from '../../src/node/clients/caller-gate.ts';
import { endpointsOf, started } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';
import { SECRET } from '../transport/secrets.ts';
import { GRANTS, REQUESTS } from './requests.ts';
import { adminOf, clientOf, clientThrough, credential, notes } from './support.ts';

const IDS = ['a', 'b'];
const GROUPS = Object.keys(REQUESTS);
const migrations = ['CREATE TABLE t (v)'];

const optionsOf = (group, id, folder) => ({
  serveClients: true,
  ...{
    default: () => coordination(),
    machine: () => ({ stateMachine: notes.create() }),
    sql: () => ({ stateMachine: sqlDatabase({ directory: join(folder, id), migrations }) }),
  }[group](),
});

async function newMembers() {
  return (await endpointsOf(...IDS)).map((endpoint) => ({ id: endpoint[0], address: endpoint.slice(2) }));
}

async function openAll(members, open) {
  const common = ({ id, address }) => ({
    id,
    storage: memoryStorage(),
    transport: tcpTransport({ listen: address, secret: SECRET }),
    serveAdmin: true,
  });
  const servers = await Promise.all(members.map((member) => open(common(member))));
  onTestFinished(() => Promise.all(servers.map((server) => server.close())));
}

/** Each resolves with the members of each group. */
const SERVERS = {
  async 'a node'() {
    const [folder, byGroup] = [temporaryFolder(), {}];
    for (const group of GROUPS) {
      const members = await newMembers();
      byGroup[group] = members;
      await openAll(members, (common) =>
        RaftNode.open({ ...common, group, bootstrap: { members }, ...optionsOf(group, common.id, folder) }),
      );
    }
    return (group) => byGroup[group];
  },
  async 'a host'() {
    const [folder, members] = [temporaryFolder(), await newMembers()];
    const initialGroups = GROUPS.map((name) => ({ name, members }));
    await openAll(members, (common) =>
      RaftHost.open({ ...common, initialGroups, groups: (group) => optionsOf(group, common.id, folder) }),
    );
    return () => members;
  },
  async 'a service'() {
    const endpoints = await endpointsOf(...IDS);
    const program = {
      endpoints,
      secret: SECRET,
      thread: 'main',
      sql: { migrations },
      module: { machine: notes },
    };
    await Promise.all(IDS.map((id) => started({ ...program, id })));
    return () => endpoints;
  },
};

/** A refusal by the state machine, such as that of an unknown lease, shows that the gate has let the request through. */
const verdictOf = (outcome) =>
  outcome.then(
    () => 'allowed',
    (error) => {
      if (error.reason === 'not-allowed' && /the caller worker /.test(error.message)) return 'refused';
      return error.code === 'KONTIKI_COMMAND_REFUSED' ? 'allowed' : `${error.code}: ${error.message}`;
    },
  );

const ADMIN_CALLS = {
  status: [
    async (admin) => {
      const { members } = await admin.status();
      expect(members.map(({ status }) => status?.id)).toEqual(IDS);
    },
    ['admin:status', 'admin:read', 'admin:*'],
  ],
  snapshot: [(admin, member) => admin.snapshot({ member }), ['admin:*']],
  backup: [(admin, member) => Array.fromAsync(admin.backup({ member })), ['admin:read', 'admin:*']],
  check: [(admin, member) => admin.checkConsistency({ member }), ['admin:*']],
};

describe.each(Object.keys(SERVERS))('on %s', (server) => {
  it('each grant allows its own requests, and no others, through the leader and through a follower', async () => {
    const membersOf = await SERVERS[server]();
    for (const group of GROUPS)
      await clientOf(membersOf(group), SECRET, { group }).waitForLeader({ timeoutMs: 60_000 });
    const wrong = [];
    const check = async (label, outcome, isAllowed) => {
      const verdict = await verdictOf(outcome);
      if (verdict !== (isAllowed ? 'allowed' : 'refused')) wrong.push(`${label}: ${verdict}`);
    };
    for (const [grant, id] of GRANTS.flatMap((one) => IDS.map((member) => [one, member]))) {
      const secret = await credential('worker', [grant]);
      for (const [group, requests] of Object.entries(REQUESTS)) {
        await using client = clientThrough(id, membersOf(group), secret, { group });
        for (const [name, [send, allowing]] of Object.entries(requests))
          await check(`${grant}, ${group}, ${name}, through ${id}`, send(client), allowing.includes(grant));
      }
      await using admin = adminOf(membersOf('default'), secret, { group: 'default' });
      for (const [name, [send, allowing]] of Object.entries(ADMIN_CALLS))
        await check(`${grant}, ${name}, on ${id}`, send(admin, id), allowing.includes(grant));
    }
    expect(wrong).toEqual([]);
  });
});

describe('a transport that wraps the channels of another', () => {
  async function serve(fieldsOf) {
    const [member] = await newMembers();
    const transport = tcpTransport({ listen: member.address, secret: SECRET });
    const serveClients = transport.serveClients.bind(transport);
    const wrap = (channel) => ({
      queuedBytes: 0,
      send: (message) => channel.send(message),
      close: (reason) => channel.close(reason),
      ...fieldsOf(channel),
    });
    transport.serveClients = (group, accept) =>
      serveClients(group, (channel, identify) => accept(wrap(channel), identify));
    const members = [member];
    const options = { id: member.id, transport, storage: memoryStorage(), bootstrap: { members } };
    const node = await RaftNode.open({ ...options, ...coordination(), serveClients: true });
    onTestFinished(() => node.close());
    await clientOf(members, SECRET).propose(['put', 'b', 1, 0]);
    return clientOf(members, await credential('worker', ['read:a']));
  }

  it('keeps the gate if it passes the caller on', async () => {
    const worker = await serve(({ caller }) => ({ caller }));
    expect(await worker.read(['get', 'a'])).toBeNull();
    await expect(worker.read(['get', 'b'])).rejects.toMatchObject({ reason: 'not-allowed' });
  });

  it('serves no credential if it drops the caller', async () => {
    const worker = await serve(() => ({}));
    await expect(worker.read(['get', 'b'], { timeoutMs: 1500 })).rejects.toThrow('`caller`');
  });
});

const sourceOf = (path) => readFileSync(new URL(`../../src/${path}`, import.meta.url), 'utf8');

it('the table has every command and query of coordination', () => {
  const [, calls] = /interface Commands \{(.*)\ntype Call</s.exec(sourceOf('coordination/protocol.ts'));
  const kinds = Array.from(calls.matchAll(/^ {2}(\w+)\(/gm), ([, kind]) => kind);
  expect(kinds).toContain('jump');
  expect(Object.keys(REQUESTS.default).map((name) => name.split(' ')[0])).toEqual(
    expect.arrayContaining(kinds),
  );
});

it('the gate has a rule for every kind of request in the client protocol', () => {
  const kinds = Array.from(
    sourceOf('common/client-protocol/client-request.ts').matchAll(/^ {2}\['([\w-]+)', \d+\],$/gm),
    ([, kind]) => kind,
  );
  const same = (value) => value;
  const node = {
    rulesFor: () => ({ query: same, subscription: same }),
    queries: { encode: same, decode: same },
  };
  const gate = new CallerGate(node, { name: 'worker', grants: [] });
  expect(kinds).toContain('watch');
  expect(kinds.map((kind) => gate.request({ kind })?.kind)).toEqual(kinds);
});
