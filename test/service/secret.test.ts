import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect as connectSocket, createServer } from 'node:net';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { connect } from 'kontiki/client';
import { Coordinator } from 'kontiki/coordination';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { memberSettings } from '../../src/service/settings.ts';
import { secretsIn } from '../../src/transport/tcp/tls/secret.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { closedLater } from '../promises/libraries.ts';
import { runCli } from '../support/cli.ts';
import { rejectionOf, thrownBy } from '../support/failures.ts';
import { temporaryFolder } from '../support/folders.ts';

import { OTHER_SECRET, SECRET, strangers } from '../transport/secrets.ts';
import { DIST, started } from './support.ts';

afterEach(() => void vi.unstubAllEnvs());

const kontiki = (variables: Record<string, string | undefined>, ...args: string[]) =>
  runCli(args, testMachine({ variables }));

function fileWith(content: string | Buffer): string {
  const path = join(temporaryFolder(), 'secret');
  writeFileSync(path, content);
  return path;
}

async function member(options: object = { secret: SECRET }) {
  const service = await started({ thread: 'main', ...options });
  return Object.assign(service, { endpoints: `local=${service.address}` });
}

it('`kontiki secret` prints only a new secret', async () => {
  const [first, second] = [await kontiki({}, 'secret'), await kontiki({}, 'secret')];
  expect(first).toEqual({ code: 0, out: expect.stringMatching(/^[\da-f]{64}\n$/), err: '' });
  expect(second.out).not.toBe(first.out);
});

describe('the settings', () => {
  const inCluster = { id: 'a', endpoints: 'a=127.0.0.1:1', directory: '/nowhere' };
  const secretsOf = (variables: Record<string, string>, options = {}): string[] =>
    secretsIn(memberSettings(options, variables).secret ?? []);

  it('take the option before a variable, and a variable without its quotes', () => {
    expect(
      secretsOf({ KONTIKI_SECRET: OTHER_SECRET, KONTIKI_SECRET_FILE: 'absent' }, { secret: SECRET }),
    ).toEqual([SECRET]);
    expect(secretsOf({ KONTIKI_SECRET: `"${SECRET},${OTHER_SECRET}"\r` })).toEqual([SECRET, OTHER_SECRET]);
    expect(secretsOf({ KONTIKI_SECRET: '', KONTIKI_SECRET_FILE: fileWith(SECRET) })).toEqual([SECRET]);
  });

  it.each<[string, () => Record<string, string>, string]>([
    ['a short secret', () => ({ KONTIKI_SECRET: SECRET.slice(1) }), 'KONTIKI_SECRET: a secret of under 32'],
    [
      'a secret that looks like a comment',
      () => ({ KONTIKI_SECRET: `#${SECRET}` }),
      'KONTIKI_SECRET: it is empty',
    ],
    ['typographic quotes', () => ({ KONTIKI_SECRET: `“${SECRET}”` }), 'no quotes'],
    [
      'both variables',
      () => ({ KONTIKI_SECRET: SECRET, KONTIKI_SECRET_FILE: fileWith(SECRET) }),
      'use one of them',
    ],
    [
      'certificates too',
      () => ({ KONTIKI_SECRET: SECRET, KONTIKI_CERTS: temporaryFolder() }),
      'KONTIKI_CERTS is set too',
    ],
    ['an empty file', () => ({ KONTIKI_SECRET_FILE: fileWith('\n') }), 'KONTIKI_SECRET_FILE: it is empty'],
    [
      'a file in UTF-16',
      () => ({ KONTIKI_SECRET_FILE: fileWith(Buffer.from(SECRET, 'utf16le')) }),
      'save it as UTF-8',
    ],
    ['its file in place of the secret', () => ({ KONTIKI_SECRET: fileWith(SECRET) }), 'found a path'],
    ['the secret in place of its file', () => ({ KONTIKI_SECRET_FILE: SECRET }), 'cannot read the secret'],
    [
      'a long list in place of its file',
      () => ({ KONTIKI_SECRET_FILE: Array(8).fill(SECRET).join('\n') }),
      'cannot read the secret',
    ],
  ])(
    'of a service and of the command line refuse %s, and do not show the secret',
    async (_, variablesOf, problem) => {
      const variables = variablesOf();
      const { code, err } = await kontiki({ ...variables, KONTIKI_ENDPOINTS: 'a=127.0.0.1:1' }, 'status');
      expect(code).toBe(2);
      for (const text of [err, inspect(thrownBy(() => memberSettings({}, variables)))]) {
        expect(text).toContain(problem);
        expect(text).not.toContain('456789abc');
      }
    },
  );

  it('accept a secret in base64 that looks like a path', () => {
    expect(secretsOf({ KONTIKI_SECRET: `/${SECRET}/8=` })).toEqual([`/${SECRET}/8=`]);
  });

  it('advise KONTIKI_SECRET_FILE for a misnamed variable with a path', () => {
    expect(() => secretsOf({ KONTIKI_SECRET_PATH: 'a' }, inCluster)).toThrow(
      'did you mean KONTIKI_SECRET_FILE?',
    );
  });

  it('refuse a misnamed variable unless the instance has a secret', () => {
    for (const options of [inCluster, { insecure: true }])
      expect(() => secretsOf({ KONTIKI_CLUSTER_SECRET: SECRET }, options)).toThrow(
        'did you mean KONTIKI_SECRET?',
      );
    const logger = { info() {}, warn() {}, error() {} };
    expect(
      secretsOf(
        { KONTIKI_CLUSTER_SECRET: SECRET, KONTIKI_SECRET_FILE: fileWith(SECRET) },
        { ...inCluster, logger },
      ),
    ).toEqual([SECRET]);
  });

  it.each([[`--secret=${SECRET}`], ['--secret', SECRET]])(
    'have no flag, and do not repeat its value',
    async (...flag) => {
      const { code, out, err } = await kontiki({}, 'status', ...flag);
      expect(code).toBe(2);
      expect(out + err).not.toContain(SECRET);
    },
  );

  it('refuse `insecure` beside a secret, and a round without credentials', async () => {
    await expect(member({ secret: SECRET, insecure: true })).rejects.toThrow(
      'remove this option, or KONTIKI_INSECURE',
    );
    await expect(member({ plain: 'dialled' })).rejects.toThrow('set KONTIKI_SECRET too');
    expect(() => secretsOf({ KONTIKI_SECRET: SECRET, KONTIKI_PLAIN: 'true' })).toThrow(
      'KONTIKI_PLAIN: expected',
    );
  });
});

it.each<[string, () => Record<string, string>]>([
  ['a variable', () => ({ KONTIKI_SECRET: SECRET })],
  [
    'a file with a byte order mark and CRLF',
    () => ({ KONTIKI_SECRET_FILE: fileWith(`\ufeff${SECRET}\r\n${OTHER_SECRET}\r\n`) }),
  ],
])('a member, a client instance and the command line take the secret from %s', async (_, variablesOf) => {
  const variables = variablesOf();
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const { endpoints } = await member({});
  await (await started({ role: 'client', endpoints })).kv.put('key', 'value');
  const get = (credentials: object) =>
    kontiki({ ...credentials, KONTIKI_ENDPOINTS: endpoints }, 'kv', 'get', 'key');
  for (const credentials of [variables, { KONTIKI_SECRET: SECRET }])
    expect(await get(credentials)).toMatchObject({ code: 0, out: expect.stringContaining('value') });
  expect((await get({})).err).toContain('KONTIKI_SECRET');
});

it.each(strangers)('a peer $who can neither watch, administer nor back up', async ({ secret }) => {
  const { endpoints, kv, log } = await member();
  await kv.put('key', 'value');
  const client = closedLater(connect({ members: [endpoints], secret, reconnect: { fromMs: 1, toMs: 5 } }));
  const coordinator = closedLater(new Coordinator(client as never));
  const watch = () => coordinator.kv.watch({ prefix: 'key' }).ready();
  const subscribe = () => client.subscribe('key').ready();
  const variables = { KONTIKI_ENDPOINTS: endpoints, KONTIKI_SECRET: secret?.join() };
  const commands = [
    ['status'],
    ['snapshot', '--member', 'local'],
    ['backup', join(temporaryFolder(), 'backup')],
  ];
  const [errors, outcomes] = await Promise.all([
    Promise.all([watch(), subscribe()].map(rejectionOf)),
    Promise.all(commands.map((args) => kontiki(variables, ...args))),
  ]);
  for (const error of errors) expect(error).toMatchObject({ reason: 'not-trusted' });
  for (const { code, out, err } of outcomes)
    expect([code === 0, out + err]).toEqual([false, expect.stringContaining('the same secret')]);
  await expect.poll(() => log.join()).toContain('secret');
  for (const one of [SECRET, ...(secret ?? [])])
    expect(inspect([errors, outcomes, log], { depth: null })).not.toContain(one);
});

it('a holder of the secret watches and backs up, and no log, status, metric or backup holds the secret', async () => {
  const lines: unknown[] = [];
  const write = (...line: unknown[]): void => void lines.push(line);
  const logger = { info: write, warn: write, error: write };
  const service = await member({ secret: SECRET, logger });
  const client = await started({
    role: 'client',
    endpoints: service.endpoints,
    secret: SECRET,
    logger: logger as never,
  });
  const watch = client.kv.watch({ prefix: 'key' });
  await watch.ready();
  const change = watch[Symbol.asyncIterator]().next();
  await service.kv.put('key', 'stored value');
  expect(inspect(await change, { depth: null })).toContain('stored value');
  const variables = { KONTIKI_ENDPOINTS: service.endpoints, KONTIKI_SECRET: SECRET };
  const files = ['by-command', 'by-client'].map((name) => join(temporaryFolder(), name));
  const outcomes = [
    await kontiki(variables, 'status', '--json'),
    await kontiki(variables, 'backup', files[0]),
  ];
  await client.backup(files[1]);
  expect(outcomes).toMatchObject([{ code: 0 }, { code: 0 }]);
  const backups = files.map((file) => readFileSync(file, 'latin1'));
  for (const backup of backups) expect(backup).toContain('stored value');
  const all = [lines, outcomes, backups, service, client, await service.metrics.nodes()];
  expect(inspect(all, { depth: null, maxStringLength: null, maxArrayLength: null })).not.toContain(SECRET);
});

it.each([
  { secret: SECRET, isReadable: false },
  { secret: undefined, isReadable: true },
])(
  'a capture of the traffic shows a stored value only without a secret: $isReadable',
  async ({ secret, isReadable }) => {
    const { address } = await member({ secret, insecure: secret === undefined });
    const captured: Buffer[] = [];
    const proxy = createServer((from) => {
      const to = connectSocket(Number(address.split(':')[1]), '127.0.0.1');
      for (const [one, other] of [
        [from, to],
        [to, from],
      ])
        one
          .on('data', (bytes: Buffer) => captured.push(bytes))
          .on('error', () => other.destroy())
          .pipe(other);
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void proxy.close());
    const endpoints = `local=127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const { kv } = await started({ role: 'client', endpoints, secret });
    await kv.put('card', '4111-1111-1111-1111');
    expect((await kv.get('card'))?.value).toBe('4111-1111-1111-1111');
    const capture = Buffer.concat(captured);
    expect(capture.length).toBeGreaterThan(200);
    expect([capture.includes('4111-1111'), capture.includes(SECRET)]).toEqual([isReadable, false]);
  },
);

it.each(['dialled', 'accepted', undefined])(
  '`status` and a metric show a member only while it is in a round: %s',
  async (plain) => {
    const { endpoints, metrics } = await member({ secret: SECRET, plain });
    const { code, out } = await kontiki({ KONTIKI_ENDPOINTS: endpoints, KONTIKI_SECRET: SECRET }, 'status');
    expect([code, /local is in the round '(\w+)'/.exec(out)?.[1]]).toEqual([0, plain]);
    const [node] = await metrics.nodes();
    expect(node.metrics().transport_plain_accepted).toBe(plain === undefined ? 0 : 1);
  },
);

it('only a secret loads asn1js', () => {
  const program = `
    const load = require('node:module').createRequire(${JSON.stringify(join(DIST, '../package.json'))});
    let isLoaded = false;
    require('node:module').registerHooks({ load: (url, context, next) => (isLoaded ||= url.includes('asn1js'), next(url, context)) });
    (async () => {
      load('kontiki/client');
      for (const options of [{ insecure: true }, { secret: '${SECRET}' }]) {
        await (await load('kontiki/service').start({ temporary: true, thread: 'main', ...options })).close();
        console.log('loaded:', isLoaded);
      }
    })();`;
  const output = execFileSync(process.execPath, ['--eval', program], { encoding: 'utf8', env: {} });
  expect(output.match(/loaded: \w+/g), output).toEqual(['loaded: false', 'loaded: true']);
});
