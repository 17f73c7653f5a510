import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { inspect, parseEnv } from 'node:util';
import { describe, expect, it } from 'vitest';
import { newMembersOf } from '../../cli/operate/offline/service.ts';
import { connect } from '../../src/client/index.ts';
import { memberSettings } from '../../src/service/settings.ts';
import { tcpTransport } from '../../src/transport/index.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { runCli } from '../support/cli.ts';
import { thrownBy } from '../support/failures.ts';
import { temporaryFolder } from '../support/folders.ts';

const HEX = '5ec4e7'.repeat(11).slice(0, 64);
const BASE64 = `5ec4e7/${'Qx+9'.repeat(9)}=`;
const CLUSTER = { KONTIKI_ID: 'a', KONTIKI_ENDPOINTS: 'a=127.0.0.1:1', KONTIKI_DIRECTORY: '/nowhere' };

const errorOf = (variables: object, options = {}): string =>
  inspect(thrownBy(() => memberSettings(options, { ...CLUSTER, ...variables })));

async function refusalOf(variables: object, ...args: string[]): Promise<string> {
  const { code, out, err } = await runCli(
    ['status', '--json', ...args],
    testMachine({ variables: { ...CLUSTER, ...variables } }),
  );
  expect(code).toBe(2);
  return out + err;
}

describe('two variables on one line of an env file', () => {
  it.each([
    ['export KONTIKI_ID=a KONTIKI_DIRECTORY=/data KONTIKI_SECRET=5ec4e7', 'KONTIKI_DIRECTORY'],
    ['KONTIKI_ENDPOINTS=a=127.0.0.1:1 KONTIKI_SECRET=5ec4e7', 'KONTIKI_SECRET'],
    ['KONTIKI_ENDPOINTS=a=127.0.0.1:1 KONTIKI_LISTEN=127.0.0.1:2', 'KONTIKI_LISTEN'],
    ['KONTIKI_ENDPOINTS=a=127.0.0.1:1 DB_PASSWORD=5ec4e7', 'DB_PASSWORD'],
    ['KONTIKI_ENDPOINTS=a=127.0.0.1:1 DATABASE_URL=postgres://me:5ec4e7@db:5432', 'DATABASE_URL'],
    ['KONTIKI_DIRECTORY=/data\tKONTIKI_SECRET=5ec4e7', 'KONTIKI_SECRET'],
    ['KONTIKI_ZONE=eastKONTIKI_SECRET=5ec4e7', 'KONTIKI_SECRET'],
    ['NODE_ENV=production; KONTIKI_SECRET=5ec4e7', 'KONTIKI_SECRET'],
    [`KONTIKI_SECRET=${HEX} KONTIKI_DIRECTORY=/var/lib/a-second-secret`, 'KONTIKI_DIRECTORY'],
  ])('are refused by their names alone: %s', async (line, swallowed) => {
    const variables = parseEnv(line);
    for (const text of [errorOf(variables), await refusalOf(variables)]) {
      expect(text).toContain(`${Object.keys(variables)[0]}: its value includes the variable ${swallowed};`);
      expect(text).not.toContain('5ec4e7');
    }
  });

  it('give a restore no members', () => {
    const variables = parseEnv('KONTIKI_ENDPOINTS=a=127.0.0.1:1 KONTIKI_LISTEN=127.0.0.1:2');
    const problems: string[] = [];
    expect(newMembersOf(undefined, true, testMachine({ variables }), problems)).toEqual([]);
    expect(problems).toEqual([expect.stringContaining('includes the variable KONTIKI_LISTEN')]);
  });

  it('are refused with a warning if the member has stored its data under that value', () => {
    const KONTIKI_DIRECTORY = join(temporaryFolder(), 'data KONTIKI_SECRET=5ec4e7');
    expect(errorOf({ KONTIKI_DIRECTORY })).not.toContain('Move the data');
    mkdirSync(join(KONTIKI_DIRECTORY, 'raft'), { recursive: true });
    expect(errorOf({ KONTIKI_DIRECTORY })).toContain('Move the data first');
    expect(errorOf({ KONTIKI_DIRECTORY })).not.toContain('5ec4e7');
  });

  it.each([
    { KONTIKI_ENDPOINTS: 'a=one:1 EAST=two:1, KONTIKI_WEST=[fd00::2]:1\nN4=four:1' },
    { KONTIKI_ID: 'a # once KONTIKI_ID=b' },
    { KONTIKI_DIRECTORY: '/mnt/my disk=1/ZONE=east' },
    { KONTIKI_SECRET: `${HEX}\n${'JBSWY3DP'.repeat(6)}ABCD====` },
    { npm_lifecycle_script: 'KONTIKI_ID=a KONTIKI_ZONE=east node server.js' },
  ])('are not suspected in %j', (variables) => {
    expect(memberSettings({}, { ...CLUSTER, ...variables }).id).toBe('a');
  });
});

describe.each([
  HEX,
  BASE64,
  'Qx+9'.repeat(16),
  `_${'Qx-9'.repeat(10)}`,
  '5ec4e7a1-9b2d-4c3e-8f10-a1b2c3d4e5f6',
])('the secret %s in the wrong place', (secret) => {
  const expectHidden = (text: string): void => {
    expect(text).toContain('[not shown]');
    expect(text).not.toContain('5ec4e75e');
    expect(text).not.toMatch(/Qx.9/);
  };

  it.each(['ID', 'ROLE', 'ENDPOINTS', 'CERTS', 'PLAIN', 'LISTEN', 'INSECURE'])(
    'is not shown by a start, in KONTIKI_%s',
    (name) => expectHidden(errorOf({ [`KONTIKI_${name}`]: secret })),
  );

  it.each(['--endpoints=a=', '--config=', '--key=', '--timeout='])(
    'is not shown by a command, in %s',
    async (flag) => expectHidden(await refusalOf({}, flag + secret)),
  );

  it('is not shown by a start, a client or a transport that get a joined value as an option', () => {
    const joined = `127.0.0.1:1 KONTIKI_SECRET=${secret}`;
    expectHidden(errorOf({}, { endpoints: `a=${joined}` }));
    expectHidden(inspect(thrownBy(() => connect({ members: [`a=${joined}`] }))));
    expectHidden(inspect(thrownBy(() => tcpTransport({ listen: joined }))));
  });
});

it('an error shows neither the password of a URL nor the beginning of a secret in a shortened value', () => {
  expect(errorOf({ KONTIKI_ENDPOINTS: 'a=https://me:hunter2@one:1' })).toContain('me:[not shown]@one:1');
  expect(errorOf({ KONTIKI_PLAIN: `${'x '.repeat(30)}${HEX}` })).toContain('x [not shown]...');
});

it.each(['member;SESSION_KEY=', 'memberAPI_TOKEN=', 'member kontiki_secret=', 'member KONTIKI_SECRET = '])(
  'an error does not show the value after %s',
  (start) => expect(errorOf({ KONTIKI_ROLE: `${start}hunter2` })).toContain(`${start}[not shown]`),
);

describe.each([
  'correct-horse-battery-staple-on-the-raft',
  `correct-horse-${'battery-staple-'.repeat(8)}`,
  'correct-horse;battery-staple@on=the.raft!',
  `correct-horse-${HEX}`,
  'correct-horse-battery-staple-on-the-raft,battery-staple-of-the-second-secret-of-a-rotation-that-is-long',
])('the passphrase %s in the wrong place', (passphrase) => {
  const expectHidden = (text: string): void => {
    expect(text).toContain('[not shown]');
    expect(text).not.toMatch(/horse|staple/);
  };

  it.each(['ID', 'ROLE', 'ENDPOINTS', 'CERTS', 'PLAIN', 'LISTEN', 'INSECURE', 'REVOKED_FILE'])(
    'is not shown by a start, in KONTIKI_%s',
    (name) => expectHidden(errorOf({ [`KONTIKI_${name}`]: passphrase })),
  );

  it.each(['id', 'certs', 'endpoints'])('is not shown by a start, in the option %s', (name) =>
    expectHidden(errorOf({}, { [name]: passphrase })),
  );

  it.each(['ENDPOINTS', 'CERTS', 'CONFIG', 'TIMEOUT'])(
    'is not shown by a command, in KONTIKI_%s',
    async (name) => expectHidden(await refusalOf({ [`KONTIKI_${name}`]: passphrase })),
  );
});

it.each([
  ['CERTS', `/var/lib/docker/volumes/${HEX}`],
  ['CERTS', './theCertificatesOfTheProductionClusterInTheEast'],
  ['CERTS', '/srv/ACME/PRODUCTION/EAST/certificates'],
  ['CERTS', 'CERTIFICATES_OF_THE_EAST_REGION'],
  ['ENDPOINTS', 'a=kontiki-0.members.default.svc.cluster.local'],
  ['ENDPOINTS', 'kontiki-0.members.default.svc.cluster.local:7001'],
])('an error about KONTIKI_%s shows the harmless value %s', (name, value) =>
  expect(errorOf({ [`KONTIKI_${name}`]: value })).toContain(value.slice(0, 70)),
);
