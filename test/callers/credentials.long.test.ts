import { RaftNode } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { expect, it, onTestFinished } from 'vitest';
import { Revocations } from '../../src/transport/revocations.ts';
import { decodeCredential } from '../../src/transport/tcp/tls/credential.ts';
import { endpointsOf } from '../service/support.ts';
import { OTHER_SECRET, SECRET } from '../transport/secrets.ts';
import { clientOf, credential } from './support.ts';

async function open(id, endpoints, transport = { secret: SECRET }) {
  const members = endpoints.map((endpoint) => ({ id: endpoint[0], address: endpoint.slice(2) }));
  const node = await RaftNode.open({
    id,
    bootstrap: { members },
    storage: memoryStorage(),
    transport: tcpTransport({ listen: members.find((one) => one.id === id).address, ...transport }),
    stateMachine: { apply: (value) => value, query: () => 'answer' },
    serveClients: true,
  });
  onTestFinished(() => node.close());
  return node;
}

it.each([
  [{ allow: ['call'] }, 'found "call"'],
  [{ allow: ['read:a*b'] }, 'found "read:a*b"'],
  [{ allow: ['call:claim,report'] }, 'expected call:NAME'],
  [{ allow: ['call:claim, call:report'] }, 'expected one grant'],
  [{ allow: ['read:config,write:state/*'] }, 'expected one grant, found "read:config,write:state/*"'],
  [{ allow: ['lock:a job:b'] }, 'expected one grant'],
  [{ allow: ['user:ada;sql:read'] }, 'expected one grant'],
  [{ allow: ['read:config,'] }, 'expected one grant'],
  [{ allow: ['read:config '] }, 'expected one grant'],
  [{ allow: ['read: config'] }, 'expected one grant'],
  [{ allow: ['sql:wri*'] }, 'expected call:NAME'],
  [{ allow: [] }, 'at least one grant'],
  [{ allow: Array.from({ length: 1000 }, (_, at) => `read:${at}`) }, 'at most 8000 bytes'],
  [{ name: 'two words' }, 'name: '],
  [{ validForMs: 0 }, 'validForMs: '],
])('no credential is made with invalid options (%#)', (options, message) =>
  expect(credential('worker', ['call:*'], options)).rejects.toThrow(message),
);

it('the name in a grant may have commas, spaces and colons', () => {
  const allow = [
    'read:city/Paris, France',
    'user:cn=ada,ou=it',
    'user:urn:user:7',
    'write:a,thread:1',
    'lock:a *',
  ];
  return expect(credential('worker', allow)).resolves.toMatch(/^kontiki-caller\./);
});

it('a credential cannot sign another, or be the secret of a transport', async () => {
  const secret = await credential('worker', ['admin:*']);
  await expect(credential('other', ['call:*'], { secret })).rejects.toThrow("found a caller's credential");
  expect(() => tcpTransport({ listen: '127.0.0.1:0', secret })).toThrow("found a caller's credential");
});

it('a hand-written state machine needs call:*, and refuses an edited, expired, revoked or foreign credential', async () => {
  const endpoints = await endpointsOf('a');
  const node = await open('a', endpoints, { secret: SECRET, revoked: ['gone'] });
  const read = async (secret) => clientOf(endpoints, await secret).read(null);
  const many = Array.from({ length: 550 }, (_, at) => `read:é/${at}`);
  expect(await read(credential('worker', ['call:*', ...many], { validForMs: 3_600_000 }))).toBe('answer');
  await expect(read(credential('worker', ['call:a*']))).rejects.toThrow('lacks the grant "call:*"');
  expect(node.metrics().raft_reads_failed_total).toEqual([{ labels: { reason: 'not-allowed' }, value: 1 }]);
  await expect(read(credential('worker', ['call:*'], { validForMs: 1 }))).rejects.toThrow(
    'of worker expired at',
  );
  await expect(read(credential('worker', ['call:*'], { secret: OTHER_SECRET }))).rejects.toThrow(
    'the other side has another secret',
  );
  await expect(read((await credential('gone', ['call:*'])).replace('.gone.', '.worker.'))).rejects.toThrow(
    'of gone was revoked',
  );

  const parts = (await credential('worker', ['call:a'])).split('.');
  const certificate = Buffer.from(parts[3], 'base64url').toString('latin1');
  const [, carried] = /kontiki-caller-1:([\w-]+)/.exec(certificate);
  const edited = Buffer.from(
    Buffer.from(carried, 'base64url').toString('latin1').replace('call:a', 'call:*'),
    'latin1',
  );
  parts[3] = Buffer.from(
    certificate.replace(carried.slice(0, 80), edited.toString('base64url').slice(0, 80)),
    'latin1',
  ).toString('base64url');
  await expect(read(parts.join('.'))).rejects.toMatchObject({ reason: 'not-trusted' });
});

it('while a member is down, the timeout of a revoked caller names the members that have refused it', async () => {
  const endpoints = await endpointsOf('a', 'b', 'c');
  for (const id of ['a', 'b']) await open(id, endpoints, { secret: SECRET, revoked: ['gone'] });
  const failureOf = (client) => client.read(null, { timeoutMs: 200 }).catch((error) => error);
  const gone = clientOf(endpoints, await credential('gone', ['call:*']));
  await expect
    .poll(() => failureOf(gone), { timeout: 30_000 })
    .toMatchObject({
      reason: 'timed-out',
      message: expect.stringMatching(/was refused by a, b, but not by every member.*of gone was revoked/),
    });
  const other = clientOf(endpoints, await credential('other', ['call:*']));
  expect((await failureOf(other)).message).not.toContain('refused by');
});

it('the holder of a credential can neither act as a member nor pose as one to a client', async () => {
  const endpoints = await endpointsOf('a', 'b');
  const member = await open('a', endpoints);
  const refusals = [];
  member.on(
    'transport',
    ({ kind, message, reason }) => kind !== 'connected' && refusals.push(message ?? reason),
  );
  const secret = await credential('b', ['call:*', 'admin:*']);
  await open('b', endpoints, { tls: { ...decodeCredential(secret), isOf: () => true } });
  await expect.poll(() => refusals.join('\n'), { timeout: 30_000 }).toContain('does not belong to b');
  for (const given of [SECRET, secret])
    await expect(clientOf([endpoints[1]], given).read(null)).rejects.toMatchObject({ reason: 'not-trusted' });
  expect(member.status().leader).toBeNull();
});

it('a credential from both secrets works before and after a rotation, and one from the old secret ends with it', async () => {
  const [old, both] = [
    await credential('worker', ['call:*']),
    await credential('worker', ['call:*'], { secret: [OTHER_SECRET, SECRET] }),
  ];
  const verdicts = [];
  for (const secret of [[SECRET, OTHER_SECRET], [OTHER_SECRET, SECRET], [OTHER_SECRET]]) {
    const endpoints = await endpointsOf('a');
    await open('a', endpoints, { secret });
    verdicts.push(
      await Promise.all(
        [old, both].map((one) =>
          clientOf(endpoints, one)
            .read(null)
            .catch(({ reason }) => reason),
        ),
      ),
    );
  }
  expect(verdicts).toEqual([
    ['answer', 'answer'],
    ['not-trusted', 'answer'],
    ['not-trusted', 'answer'],
  ]);
});

it.each([
  ['worker', true],
  ['Worker', false],
  ['worker@2027-01-08', true],
  ['worker@2027-01-07', false],
  ['worker@2027-01-08T12:00Z', true],
  ['worker@2027-01-08T12:59+01:00', false],
])('the entry %s revokes a credential of 2027-01-08T12:00Z: %s', (entry, isRevoked) => {
  const caller = { name: 'worker', grants: [], issuedAt: Date.parse('2027-01-08T12:00Z'), expiresAt: null };
  expect(new Revocations([entry, 'worker@2020-01-01']).whyEnded(caller, 0) !== null).toBe(isRevoked);
});

it.each([['worker@2027-01-08T12:00'], ['worker@yesterday'], ['worker@'], [7]])(
  'the entry %s stops a start',
  (entry) =>
    expect(() => tcpTransport({ listen: '127.0.0.1:0', secret: SECRET, revoked: [entry] })).toThrow(
      'revoked: entry 1 is neither',
    ),
);

it('a list of revoked callers is refused beside certificates, which it would not revoke, unless it is empty', async () => {
  const options = { listen: '127.0.0.1:0', tls: decodeCredential(await credential('a', ['call:*'])) };
  for (const revoked of [['client'], () => []])
    expect(() => tcpTransport({ ...options, revoked })).toThrow('cannot revoke a certificate');
  expect(tcpTransport({ ...options, revoked: [] })).toHaveProperty('address');
});
