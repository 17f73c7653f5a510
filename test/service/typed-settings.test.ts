import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, expect, it, vi } from 'vitest';
import { parseMembers } from '../../cli/operate/offline/new-cluster.ts';
import { defaultLogger } from '../../src/service/monitoring/default-logger.ts';
import { memberSettings } from '../../src/service/settings.ts';
import { temporaryFolder } from '../support/folders.ts';

const HOME = resolve('/nowhere');
const DATA = join(HOME, 'data');
const ENDPOINTS = 'a=one:7001,b=[fd00::2]:7001';
const CLUSTER = { HOME, KONTIKI_ID: 'a', KONTIKI_ENDPOINTS: ENDPOINTS, KONTIKI_DIRECTORY: DATA };

function read(variables: Record<string, string>, options = {}) {
  const warnings: string[] = [];
  const logger = { info() {}, error() {}, warn: (_: object, text: string) => warnings.push(text) };
  return { ...memberSettings({ ...options, logger: logger as never }, variables), warnings };
}

function withData(directory: string): string {
  mkdirSync(join(directory, 'raft'), { recursive: true });
  return directory;
}

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

it.each([
  [
    'DIRECTORY',
    DATA,
    [`"${DATA}"`, `'${DATA}' # kept`, `${DATA} # kept\r`, '~/data', '"$HOME/data"', pathToFileURL(DATA).href],
  ],
  [
    'ENDPOINTS',
    ENDPOINTS,
    [
      'a = one:7001; b = [fd00::2]:7001;',
      '["a=one:7001", "b=[fd00::2]:7001"]',
      '"a=one:7001","b=[fd00::2]:7001"',
      '- a=one:7001 # first\n- b=[fd00::2]:7001',
    ],
  ],
  ['ROLE', 'client', ['CLIENT', '"Client"']],
  ['INSECURE', 'true', ['yes', 'ON', '"1"']],
  ['INSECURE', 'false', ['no', 'off', '""']],
  ['LISTEN', '7002', [':7002', '"7002"']],
  ['ZONE', 'east', ['east\r', '"east"\r']],
])('the spellings of KONTIKI_%s=%s have one meaning', (name, clean, spellings) => {
  const readWith = (value: string) => read({ ...CLUSTER, [`KONTIKI_${name}`]: value });
  for (const spelling of spellings) expect(readWith(spelling), spelling).toEqual(readWith(clean));
});

it('a port alone does not expose a standalone member', () => {
  expect(read({ KONTIKI_LISTEN: ':7001' }).listen).toBe('127.0.0.1:7001');
});

it.each([
  ['INFO', 2],
  ['"warning"', 1],
  ['off', 0],
])('the log level %s lets %d of two lines through', (level, count) => {
  vi.stubEnv('KONTIKI_LOG_LEVEL', level);
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  defaultLogger().info('one');
  defaultLogger().warn('two');
  expect(write).toHaveBeenCalledTimes(count);
});

it.each(["'data'", "''", '~/data', 'data # kept', '“data”', '$DATA/a', 'a/%POD%'])(
  'the start is refused, with the place of the data, if that is in a folder named %s',
  (name) => {
    const folder = temporaryFolder();
    vi.spyOn(process, 'cwd').mockReturnValue(folder);
    withData(join(folder, 'data'));
    const directory = withData(join(folder, name));
    expect(() => read({ ...CLUSTER, KONTIKI_DIRECTORY: name })).toThrow(
      `this member's data is in ${directory}.`,
    );
  },
);

it('an existing folder whose name seems to end with a comment is used, also once it has data', () => {
  const directory = withData(join(temporaryFolder(), 'disk #2'));
  expect(read({ ...CLUSTER, KONTIKI_DIRECTORY: directory })).toMatchObject({ directory, warnings: [] });
});

it.each(
  ['DIRECTORY', 'ENDPOINTS', 'ID', 'ROLE', 'INSECURE', 'LISTEN', 'ZONE', 'CERTS']
    .map((name) => `KONTIKI_${name}`)
    .concat('NODE_ENV'),
)('%s in typographic quotes is refused with the character', (name) => {
  expect(() => read({ ...CLUSTER, [name]: '“a”' })).toThrow(
    `${name}: found the typographic quote “ (U+201C)`,
  );
});

it('a typographic apostrophe is part of a value', () => {
  const directory = join(HOME, 'James’');
  expect(read({ ...CLUSTER, KONTIKI_DIRECTORY: directory })).toMatchObject({ directory, warnings: [] });
});

it.each(['$DATA/a', '/mnt/$VOLUME/a', '"/data', '~app/data', '/disk #2/data'])(
  'the unclear directory %s is refused',
  (name) => {
    expect(() => read({ ...CLUSTER, KONTIKI_DIRECTORY: name })).toThrow('KONTIKI_DIRECTORY: ');
  },
);

it.each([
  [{ NODE_ENV: '"production"' }, 'but NODE_ENV is production'],
  [{ NODE_ENV: 'PRODUCTION' }, 'but NODE_ENV is production'],
  [{ ...CLUSTER, KONTIKI_ENDPOINTS: `a=one:1,b=\${HOST}:1` }, 'has a placeholder'],
  [{ ...CLUSTER, KONTIKI_ENDPOINTS: 'a=one:1,b=127.0.0.256:1' }, 'not a valid IP address'],
  [{ ...CLUSTER, KONTIKI_ENDPOINTS: 'a=one:1,b==two:1' }, 'has a stray "="'],
])('%j is refused, whether or not the member has data', (variables, message) => {
  const KONTIKI_DIRECTORY = temporaryFolder();
  expect(() => read({ ...variables, KONTIKI_DIRECTORY })).toThrow(message);
  withData(KONTIKI_DIRECTORY);
  expect(() => read({ ...variables, KONTIKI_DIRECTORY })).toThrow(message);
});

it.each([
  ['K_SERVICE', 'Cloud Run'],
  ['ECS_CONTAINER_METADATA_URI_V4', 'Amazon ECS'],
  ['DYNO', 'Heroku'],
])('with %s, a member needs the settings of production, unless it is temporary', (name, platform) => {
  const allowed = { [name]: 'shop', KONTIKI_ALLOW_STANDALONE: 'true' };
  expect(() => read({ [name]: 'shop' })).toThrow(`but this process runs on ${platform}`);
  expect(() => read(allowed)).toThrow('KONTIKI_DIRECTORY: it is not set');
  expect(read({ ...allowed, KONTIKI_DIRECTORY: DATA }).directory).toBe(DATA);
  expect(read({ [name]: 'shop' }, { temporary: true }).isTemporary).toBe(true);
});

it("a platform's credentials on a developer's machine do not count as that platform", () => {
  expect(
    read({ AWS_REGION: 'eu-west-1', FLY_API_TOKEN: 'x', KUBECONFIG: 'x', VERCEL: '1' }).members,
  ).toBeNull();
});

it.each([
  ['a=https://one:7001/', 'write a=one:7001'],
  ['one:7001', 'write ID=one:7001'],
  ['a@one:7001', 'write a=one:7001'],
  ['a=one', 'write a=one:PORT'],
  ['a=10.0.1:7001', 'not a valid IP address'],
])('a start and a restore both explain the endpoint %s', (endpoint, message) => {
  expect(() => read({ ...CLUSTER, KONTIKI_ENDPOINTS: endpoint })).toThrow(message);
  const problems: string[] = [];
  parseMembers([endpoint], problems);
  expect(problems).toEqual([expect.stringContaining(message)]);
});

it.each([
  ['KONTIKI_ENDPOINT', 'ENDPOINTS'],
  ['\ufeffKONTIKI_ENDPOINTS', 'ENDPOINTS'],
  ['KONTIKI_CERTS_DIR', 'CERTS'],
  ['kontiki_data_dir', 'DIRECTORY'],
])('the misnamed variable %s is refused', (name, meant) => {
  expect(() => read({ [name]: 'a=one:1' })).toThrow(`did you mean KONTIKI_${meant}? Without that`);
});

it('the refusal of a misnamed directory says where the data is', () => {
  const folder = temporaryFolder();
  vi.spyOn(process, 'cwd').mockReturnValue(folder);
  expect(() => read({ KONTIKI_DATA_DIR: DATA })).not.toThrow("this member's data");
  const directory = withData(join(folder, 'kontiki-data'));
  expect(() => read({ KONTIKI_DATA_DIR: DATA })).toThrow(`this member's data is in ${directory}.`);
});

it('a misnamed address to listen on is refused in a cluster', () => {
  expect(() => read({ ...CLUSTER, KONTIKI_BIND: '10.0.0.1:7001' })).toThrow('did you mean KONTIKI_LISTEN?');
});

it.each([
  ['the log level', { KONTIKI_LOG: 'info' }, {}],
  [
    "a client's directory",
    { KONTIKI_ROLE: 'client', KONTIKI_ENDPOINTS: ENDPOINTS, KONTIKI_DATA_DIR: DATA },
    {},
  ],
  ["a standalone member's address", { KONTIKI_BIND: ':7001' }, {}],
  [
    'certificates beside a module, which can read it',
    { ...CLUSTER, KONTIKI_TLS_KEY: 'x' },
    { module: 'tls.js' },
  ],
])('a misnamed variable for %s is only logged', (_, variables, options) => {
  expect(read(variables, options).warnings).toEqual([expect.stringContaining('did you mean')]);
});

it('a variable that the application passes as an option is not called ignored', () => {
  expect(read({ KONTIKI_DATA_DIR: DATA }, { directory: DATA }).warnings).toEqual([]);
});

it('the variables of Kubernetes and of the application cause no warning', () => {
  const links = ['KONTIKI', 'KONTIKI_PEERS', 'KONTIKI_ENDPOINTS', 'KONTIKI_DATA', 'KONTIKI_TLS'].flatMap(
    (service) =>
      ['PORT', 'PORT_7001_TCP_ADDR', 'SERVICE_HOST', 'SERVICE_PORT_RAFT'].map((end) => `${service}_${end}`),
  );
  const names = [...links, 'KONTIKI_THEME', 'KONTIKI_DATABASE_URL', 'KONTIKI_STORAGE_CODEC', 'KONTIKI_SEED'];
  expect(read(Object.fromEntries(names.map((name) => [name, '1']))).warnings).toEqual([]);
});

it.each([
  'db_1.internal.',
  '10-0-0-1.shop.pod.cluster.local',
  '1password',
  'bücher.example',
  '[fe80::1%eth0]',
])('the unusual host %s is accepted', (host) => {
  expect(read({ ...CLUSTER, KONTIKI_ENDPOINTS: `a=one:1,b=${host}:1` }).warnings).toEqual([]);
});

it.each(['shop#2', 'My Shop (old)', 'data~', 'a=b', '100%', 'price$'])(
  'the unusual directory %s is accepted',
  (name) => {
    const directory = join(HOME, name);
    expect(read({ ...CLUSTER, KONTIKI_DIRECTORY: directory })).toMatchObject({ directory, warnings: [] });
  },
);

it.each(['routes/$Id/data', `a\${b}`, 'Jobs$Main'])('the directory %s is accepted only from code', (name) => {
  const directory = join(HOME, name);
  expect(read({}, { directory })).toMatchObject({ directory, warnings: [] });
  expect(() => read({ KONTIKI_DIRECTORY: directory })).toThrow('has a placeholder');
});
