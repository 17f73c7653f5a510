import { X509Certificate } from 'node:crypto';
import { Server } from 'node:net';
import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type TcpTransportOptions, tcpTransport } from '../../../src/transport/index.ts';
import { aSecret, certificatesFor, newSecret } from '../../../src/transport/tcp/tls/secret.ts';
import { thrownBy } from '../../support/failures.ts';
import { certificateOf } from '../certificates.ts';
import { OTHER_SECRET, RETIRED_SECRET, SECRET, strangers } from '../secrets.ts';
import { envelope, identityOf, type TcpReplica, TcpWorld, until } from './world.ts';

const world = TcpWorld.perTest();
const create = (options: object) => () => tcpTransport({ listen: '127.0.0.1:0', ...options });

async function expectLinked(ofA: Partial<TcpTransportOptions>, ofB: Partial<TcpTransportOptions>) {
  const [a, b] = await world.pair(ofA, ofB);
  b.setPeers(a);
  await Promise.all([a.reach(b), b.reach(a)]);
}

describe('the derivation', () => {
  // Python computed the key with `hashlib.scrypt` and the arithmetic of RFC 8032. Never change it: members of different releases
  // must derive the same authority.
  it('gives a fixed authority, whose certificates are valid at any date', async () => {
    const { ca, cert } = (await certificatesFor(SECRET)).credentials.material;
    const [authority, own] = [new X509Certificate(String(ca)), new X509Certificate(String(cert))];
    expect(authority.subject).toBe('CN=Kontiki secret 3IKg68u45jiDnlzlrSVMut53SK8YR8ZCozh4JjT0XDw');
    expect(authority.publicKey.export({ type: 'spki', format: 'der' }).toString('hex')).toBe(
      '302a300506032b6570032100dc82a0ebcbb8e638839e5ce5ad254cbade7748af1847c642a338782634f45c3c',
    );
    expect([own.issuer, own.verify(authority.publicKey), own.ca]).toEqual([authority.subject, true, false]);
    expect(own.publicKey.equals(authority.publicKey)).toBe(false);
    for (const { validFrom, validTo } of [authority, own])
      expect([validFrom, validTo]).toEqual(['Jan  1 00:00:00 1970 GMT', 'Dec 31 23:59:59 9999 GMT']);
  });

  it('runs once for a secret, in whichever form it is given', async () => {
    const forms = [[SECRET, OTHER_SECRET], `${SECRET},${OTHER_SECRET}`, ` ${SECRET}\r\n${OTHER_SECRET}\r\n`];
    const all = await Promise.all(forms.map((secret) => certificatesFor(secret)));
    expect(new Set(all.map(({ credentials }) => credentials.material.cert)).size).toBe(1);
  });
});

describe('the validation of a secret', () => {
  it.each([
    ['32 characters', SECRET],
    ['a new secret', newSecret()],
    ['base64', 'q83vEjRWeJq83vEjRWeJq83vEjRW+Jq83vEjRWeJ/80='],
    ['a final line break', `${SECRET}\r\n`],
    ['the signs of a placeholder among others', `\${${SECRET}}%a%`],
    ['eight secrets', Array(8).fill(SECRET)],
  ])('accepts %s', (_, secret) => expect(aSecret('secret', secret)).toEqual([]));

  it.each([
    ['31 characters', SECRET.slice(1), 'under 32 characters'],
    ['a short one in a list', [SECRET, 'short'], 'under 32 characters'],
    ['a phrase', `${SECRET} and more`, 'white space separate'],
    ['an empty string', '', 'it is empty'],
    ['an empty list', [], 'it is empty'],
    ['a list with an unset variable', [SECRET, undefined], 'a list of strings'],
    ['null', null, 'expected a string'],
    ['a Buffer', Buffer.from(SECRET), 'expected a string'],
    ['quotes', `"${SECRET}"`, 'no quotes'],
    ['a letter beyond ASCII', `${SECRET}é`, 'ASCII'],
    ['a placeholder of Compose', `\${${SECRET}}`, 'placeholder'],
    ['a placeholder of Kubernetes', `${SECRET},$(${SECRET})`, 'placeholder'],
    ['a placeholder of a template', `{{${SECRET}}}`, 'placeholder'],
    ['a placeholder of a shell', `$${SECRET.toUpperCase()}`, 'placeholder'],
    ['a placeholder of Windows', `%${SECRET}%`, 'placeholder'],
    ['nine secrets', Array(9).fill(SECRET), 'at most 8'],
  ])('refuses %s, and shows no part of it', (_, secret, problem) => {
    const error = thrownBy(create({ secret }));
    expect(error).toMatchObject({ reason: 'wrong-options', message: expect.stringContaining(problem) });
    expect(inspect(error)).not.toContain('456789');
  });

  it('does not show a secret under a misspelled name', () => {
    expect(create({ secrets: SECRET })).toThrow('secret');
    expect(inspect(thrownBy(create({ secrets: SECRET })))).not.toContain(SECRET);
  });

  it('does not show a secret that was given as `tls`', () => {
    expect(create({ tls: SECRET })).toThrow('a secret belongs in the option `secret`');
    expect(inspect(thrownBy(create({ tls: SECRET })))).not.toContain(SECRET);
  });

  it('refuses `tls` beside a secret, and `plain` without one', () => {
    expect(create({ secret: SECRET, tls: certificateOf('n1') })).toThrow('use one of them');
    expect(create({ plain: 'dialled' })).toThrow('needs `secret`');
  });

  it('refuses `insecure` beside a secret, except in a round', () => {
    for (const plain of [undefined, 'refused'])
      expect(create({ secret: SECRET, insecure: true, plain })).toThrow('insecure: the member has a secret');
    for (const plain of ['dialled', 'accepted'])
      expect(create({ secret: SECRET, insecure: true, plain })).not.toThrow();
    expect(create({ secret: SECRET, insecure: false })).not.toThrow();
  });

  it('refuses `insecure` beside certificates, except in a round', () => {
    const tls = certificateOf('n1');
    for (const given of [tls, () => tls, { ...tls, plain: 'refused' }])
      expect(create({ tls: given, insecure: true })).toThrow('insecure: the member has certificates');
    for (const plain of ['dialled', 'accepted'])
      expect(create({ tls: () => ({ ...tls, plain }), insecure: true })).not.toThrow();
    expect(create({ tls, insecure: false })).not.toThrow();
  });
});

describe("a member's connection", () => {
  const [old, next] = [RETIRED_SECRET, SECRET];

  it.each<[string, Partial<TcpTransportOptions>, Partial<TcpTransportOptions>]>([
    ['with one secret', { secret: SECRET }, { secret: SECRET }],
    ['in round 1 of an adoption', {}, { secret: SECRET, plain: 'dialled' }],
    [
      'in round 2 of an adoption',
      { secret: SECRET, plain: 'dialled' },
      { secret: SECRET, plain: 'accepted' },
    ],
    ['in round 3 of an adoption', { secret: SECRET, plain: 'accepted' }, { secret: SECRET }],
    ['in round 1 of a rotation', { secret: old }, { secret: [old, next] }],
    ['in round 2 of a rotation', { secret: [old, next] }, { secret: [next, old] }],
    ['in round 3 of a rotation', { secret: [next, old] }, { secret: next }],
  ])('carries messages both ways %s', (_, ofA, ofB) => expectLinked(ofA, ofB));

  it.each(strangers)(
    'is refused to and from a peer $who, and both sides say "secret"',
    async ({ secret }) => {
      const [member, stranger] = await world.pair({ secret: SECRET }, { secret });
      stranger.setPeers(member);
      const explains = ({ events }: TcpReplica): boolean =>
        events.some((event) => event.kind === 'refused' && event.message.includes('secret'));
      const cannotDial = ({ transport }: TcpReplica, id: string): boolean =>
        transport.whyUnreachable?.(id)?.includes('secret') === true;
      await until(() => {
        member.transport.send(envelope('a', 'b'));
        stranger.transport.send(envelope('b', 'a'));
        return explains(member) && explains(stranger) && cannotDial(member, 'b') && cannotDial(stranger, 'a');
      }, 'both sides to name the secret');
      const events = [...member.events, ...stranger.events];
      expect([member.received, stranger.received, events.filter(({ kind }) => kind === 'connected')]).toEqual(
        [[], [], []],
      );
      for (const one of [SECRET, ...(secret ?? [])]) expect(JSON.stringify(events)).not.toContain(one);
    },
  );

  it('is refused to a peer with certificates', async () => {
    const [member, other] = [
      await world.open('n1', { secret: SECRET }),
      await world.open('n2', { tls: certificateOf('n2') }),
    ];
    member.setPeers(other);
    expect((await member.waitForEvent('disconnected')).reason).toContain('certificates in place of one');
  });
});

it('a transport that is closed while it derives its certificates never listens', async () => {
  const listen = vi.spyOn(Server.prototype, 'listen');
  onTestFinished(() => listen.mockRestore());
  const transport = create({ secret: newSecret() })();
  const opening = transport.open({ identity: identityOf('a'), receive() {}, observe() {} });
  await Promise.all([expect(opening).rejects.toMatchObject({ reason: 'closed' }), transport.close()]);
  expect(listen).not.toHaveBeenCalled();
});
