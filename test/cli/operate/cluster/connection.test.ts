import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type ConnectionArguments, resolveConnection } from '../../../../cli/operate/cluster/connection.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { temporaryFolder } from '../../../support/folders.ts';

async function resolve(args: ConnectionArguments, variables: Record<string, string> = {}) {
  const problems: string[] = [];
  return { ...(await resolveConnection(args, testMachine({ variables }), problems)), problems };
}

/** Writes a config file next to three files whose contents are their names, and returns its path. */
function configFile(content: string | Buffer): string {
  const folder = temporaryFolder();
  for (const name of ['ca', 'cert', 'key']) writeFileSync(join(folder, `${name}.pem`), name);
  writeFileSync(join(folder, 'kontiki.yaml'), content);
  return join(folder, 'kontiki.yaml');
}

describe('the connection settings', () => {
  it('come from a flag, else from a variable, else from the config file', async () => {
    const config = configFile(
      'endpoints: [a=file:1, b=file:2]\ngroup: 007\nca: ca.pem\ncert: cert.pem\nkey: key.pem',
    );
    expect(await resolve({ config })).toMatchObject({
      members: ['a=file:1', 'b=file:2'],
      group: '007',
      tls: { ca: 'ca', cert: 'cert', key: 'key' },
      problems: [],
    });
    const variables = { KONTIKI_CONFIG: config, KONTIKI_ENDPOINTS: 'a=env:1, b=env:2', KONTIKI_GROUP: '' };
    expect(await resolve({}, variables)).toMatchObject({ members: ['a=env:1', 'b=env:2'], group: '007' });
    expect(await resolve({ endpoints: 'a=flag:1', timeout: '2m' }, variables)).toMatchObject({
      members: ['a=flag:1'],
      requestTimeoutMs: 120_000,
    });
  });

  it('are refused beside a misnamed variable only if that would choose the target', async () => {
    const config = configFile('endpoints: a=file:1');
    for (const name of ['KONTIKI_ENDPOINT', 'KONTIKI_GROUPS'])
      expect((await resolve({ config }, { [name]: 'other' })).problems).toEqual([
        expect.stringContaining(`"${name}" is not a setting`),
      ]);
    expect((await resolve({ endpoints: 'a=flag:1' }, { KONTIKI_ENDPOINT: 'other' })).problems).toEqual([]);
    expect((await resolve({ config }, { KONTIKI_TIMEOUTS: '1s' })).problems).toEqual([]);
  });

  it('can have CR line ends and non-breaking spaces', async () => {
    const config = configFile('endpoints:\u00a0a=file:1\rgroup: "null"\r');
    expect(await resolve({ config })).toMatchObject({ members: ['a=file:1'], group: 'null', problems: [] });
  });

  it('are refused in UTF-16, with Ctrl-Z, or in typographic quotes', async () => {
    expect((await resolve({ config: configFile('group: sql\r\n\x1a') })).problems).toEqual([
      expect.stringContaining('Ctrl-Z (U+001A)'),
    ]);
    const config = configFile(Buffer.from('endpoints: a=file:1\r\n', 'utf16le'));
    expect((await resolve({ config })).problems).toEqual([
      `--config: ${config} has a zero byte, as UTF-16 does, in line 1: save it as UTF-8`,
    ]);
    expect((await resolve({ endpoints: 'a=one:1' }, { KONTIKI_GROUP: '“sql”' })).problems).toEqual([
      'KONTIKI_GROUP: found the typographic quote “ (U+201C); use straight quotes, or none',
    ]);
  });

  it('are read as the service reads them', async () => {
    const HOME = join(configFile('ca: ~/ca.pem\ncert: cert.pem\nkey: key.pem'), '..');
    const variables = {
      HOME,
      KONTIKI_CONFIG: '"~/kontiki.yaml"',
      KONTIKI_ENDPOINTS: 'a = one:1; [::1]:2 # all',
      KONTIKI_GROUP: 'sql\r',
      KONTIKI_TIMEOUT: "'2s'",
    };
    expect(await resolve({}, variables)).toMatchObject({
      members: ['a=one:1', '[::1]:2'],
      group: 'sql',
      requestTimeoutMs: 2000,
      tls: { ca: 'ca' },
      problems: [],
    });
  });

  it('can be JSON with a byte order mark', async () => {
    const config = configFile('\ufeff{"endpoints": "a=file:1"}\r\n');
    expect(await resolve({ config })).toMatchObject({ members: ['a=file:1'], tls: undefined, problems: [] });
  });

  it.each([
    [{}, 'found no endpoints'],
    [{ endpoints: 'a=http://one:1/' }, 'write a=one:1'],
    [{ endpoints: ',' }, 'found no endpoints'],
    [{ endpoints: 'a=b:1', timeout: '5' }, '--timeout: found "5", expected a unit'],
    [{ endpoints: 'a=b:1', timeout: '0s' }, '--timeout: expected a duration greater than 0'],
    [{ endpoints: 'a=b:1', ca: 'missing.pem' }, 'found no --cert and no --key'],
    [{ config: 'missing.yaml' }, '--config: missing.yaml: no such file'],
  ])('%j are refused', async (args, message) => {
    expect((await resolve(args)).problems[0]).toContain(message);
  });

  it.each([
    ['endpoint: a=b:1', 'endpoint: unknown key'],
    ['endpoints: [{ id: a }]', 'expected a list of ID=HOST:PORT'],
    ['', 'expected a mapping'],
    ['{"endpoints": "a=b:1", "group": null}', 'group: expected a string, found no value'],
    ['```yaml\nendpoints: a=b:1\n```', 'found a Markdown code fence'],
    ['key: |\n  -----BEGIN PRIVATE KEY-----\n  hidden', 'expected the path of a file'],
    ['a: [hidden', 'kontiki.yaml: '],
  ])('refuse the config file %j', async (content, message) => {
    const { problems } = await resolve({ config: configFile(content) });
    expect(problems).toEqual([expect.stringContaining(message)]);
    expect(problems[0]).not.toContain('hidden');
  });
});
