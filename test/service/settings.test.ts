import { mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { snapshotPolicy } from 'kontiki';
import { readMigrations } from 'kontiki/sqlite';
import { expect, it } from 'vitest';
import { memberSettings } from '../../src/service/settings.ts';
import { temporaryFolder } from '../support/folders.ts';

const CLUSTER = { KONTIKI_ID: 'a', KONTIKI_ENDPOINTS: 'a=one:7001,b=two:7001', KONTIKI_DIRECTORY: 'data' };

it('a member without settings is standalone', () => {
  expect(memberSettings({}, { KONTIKI_ENDPOINTS: '' })).toMatchObject({
    id: 'local',
    members: null,
    directory: resolve('kontiki-data'),
  });
});

it('variables may have spaces and carriage returns, and options take precedence', () => {
  const variables = {
    ...CLUSTER,
    KONTIKI_ENDPOINTS: 'a=one:7001, b=[fd00::2]:7002\r',
    KONTIKI_INSECURE: 'TRUE\r',
  };
  expect(memberSettings({}, variables)).toMatchObject({ id: 'a', listen: '0.0.0.0:7001', insecure: true });
  expect(memberSettings({ id: 'b', insecure: false }, variables)).toMatchObject({
    listen: '[::]:7002',
    insecure: false,
  });
});

it.each([
  ['one:7001', undefined, '0.0.0.0:7001', true],
  ['one:7001', '7002', '0.0.0.0:7002', true],
  ['one:7001', '0.0.0.0:7002', '0.0.0.0:7002', false],
  ['10.0.0.1:7001', undefined, '0.0.0.0:7001', false],
  ['localhost:7001', undefined, 'localhost:7001', false],
])('a member at %s with `listen` %s listens on %s, and on IPv6 too: %s', (address, given, listen, both) => {
  const settings = memberSettings({ endpoints: `a=${address}`, listen: given }, CLUSTER);
  expect([settings.listen, settings.alsoIpv6 ?? false]).toEqual([listen, both]);
});

it('the host name is the default id', () => {
  const id = hostname().split('.')[0];
  const variables = { KONTIKI_ENDPOINTS: `other=x:1,${id}=localhost:2`, KONTIKI_DIRECTORY: 'data' };
  expect(memberSettings({}, variables)).toMatchObject({ id, listen: 'localhost:2' });
});

it.each([
  [{ NODE_ENV: 'production' }, 'KONTIKI_ENDPOINTS: it is not set, but NODE_ENV is production'],
  [{ KONTIKI_ROLE: 'client' }, 'a client needs the members'],
  [{ ...CLUSTER, KONTIKI_ROLE: 'worker' }, 'KONTIKI_ROLE: expected member or client'],
  [{ ...CLUSTER, KONTIKI_ID: 'c' }, 'set KONTIKI_ROLE=client'],
  [{ ...CLUSTER, KONTIKI_ROLE: 'client', KONTIKI_CERTS: 'nowhere' }, 'neither client.key nor tls.key'],
  [{ KUBERNETES_SERVICE_HOST: 'api' }, 'but this process runs in Kubernetes'],
  [{ KONTIKI_ID: 'a' }, 'but KONTIKI_ID is set'],
  [{ NODE_ENV: 'production', KONTIKI_ALLOW_STANDALONE: '1' }, 'KONTIKI_DIRECTORY: it is not set'],
  [{ ...CLUSTER, KONTIKI_DIRECTORY: '' }, 'KONTIKI_DIRECTORY: it is not set'],
  [{ ...CLUSTER, KONTIKI_ID: 'c' }, 'KONTIKI_ID: "c" is not among the ids in KONTIKI_ENDPOINTS: a, b'],
  [{ ...CLUSTER, KONTIKI_ID: '' }, 'KONTIKI_ID: it is not set, and the host name'],
  [{ ...CLUSTER, KONTIKI_ENDPOINTS: 'one:7001' }, 'KONTIKI_ENDPOINTS: expected ID=HOST:PORT'],
  [{ ...CLUSTER, KONTIKI_ENDPOINTS: 'a=0.0.0.0:7001' }, 'an address that the others can reach'],
  [{ ...CLUSTER, KONTIKI_ENDPOINTS: 'a=x:1,a=y:1' }, 'KONTIKI_ENDPOINTS[1].id: "a" is listed twice'],
  [{ ...CLUSTER, KONTIKI_ENDPOINTS: 'a=x:1,b=x:1' }, 'x:1 is listed twice'],
  [{ ...CLUSTER, KONTIKI_LISTEN: 'one' }, 'KONTIKI_LISTEN: "one" is not an address'],
  [{ KONTIKI_LISTEN: '127.0.0.1:0' }, 'KONTIKI_LISTEN: expected a port other than 0'],
  [{ ...CLUSTER, KONTIKI_INSECURE: 'yes please' }, 'KONTIKI_INSECURE: expected true or false'],
  [{ ...CLUSTER, KONTIKI_CERTS: 'nowhere' }, 'KONTIKI_CERTS: found neither a.key nor tls.key'],
  [{ ...CLUSTER, KONTIKI_CERT: 'a.pem' }, 'KONTIKI_CERT: only the command line reads it'],
])('the variables %j are refused', (variables, problem) => {
  expect(() => memberSettings({}, variables)).toThrow(problem);
});

it("a temporary member ignores the shell's cluster, and refuses production and a given directory", () => {
  const temporary = true;
  const settings = memberSettings({ temporary }, { ...CLUSTER, KUBERNETES_SERVICE_HOST: 'api' });
  expect(settings).toMatchObject({ id: 'local', members: null });
  expect(settings.directory).not.toBe(resolve('data'));
  expect(() => memberSettings({ temporary }, { NODE_ENV: 'production' })).toThrow('would delete its data');
  expect(() => memberSettings({ temporary, directory: 'data' }, {})).toThrow('directory: a temporary');
});

it('a standalone member can be allowed in production', () => {
  const variables = { NODE_ENV: 'production', KONTIKI_DIRECTORY: 'data' };
  expect(memberSettings({ allowStandalone: true }, variables).members).toBe(null);
});

it.each([
  [{ node: { observer() {} } }, 'node.observer: a function or class instance cannot reach the worker'],
  [{ node: { snapshots: snapshotPolicy() } }, 'cannot reach the worker'],
  [{ sql: { migrations: ['SELECT 1', () => {}] } }, 'sql.migrations.1: a function'],
  [{ module: { machine() {} }, thread: 'worker' }, 'omit `thread` and `resourceLimits`'],
  [{ module: { machine() {} }, resourceLimits: {} }, 'omit `thread` and `resourceLimits`'],
  [{ module: Promise.resolve({}) }, 'module: found a promise'],
  [{ module: 7 }, 'module: expected the path or URL of a module'],
  [{ node: { join: { seeds: [] } } }, 'node.join: the service sets this option itself'],
  [{ storage: { codec: 'lz4' } }, 'storage.codec: found "lz4"'],
  [{ storage: { shards: 0 } }, 'storage.shards: found 0'],
  [{ storage: { compression: 'gzip' } }, 'storage.compression: no such option'],
  [{ storage: { directory: 'data' } }, 'storage.directory: the service sets this option itself'],
  [{ members: [] }, 'members: no such option'],
])('the options %o are refused', (options, problem) => {
  expect(() => memberSettings(options as never, {})).toThrow(problem);
});

function createStorage(directory: string): void {
  mkdirSync(join(directory, 'shard-0'), { recursive: true });
  writeFileSync(join(directory, 'identity'), '');
}

it('a storage directory is not mistaken for an empty one', () => {
  const directory = temporaryFolder();
  createStorage(directory);
  expect(() => memberSettings({ directory }, {})).toThrow('is a storage directory');
  createStorage(join(directory, 'raft'));
  expect(() => memberSettings({ directory }, {})).toThrow('is a storage directory');
});

it.each(['identity', 'identity/key.pem', 'local/identity'])(
  "the application's own file %s is not mistaken for a storage",
  (name) => {
    const directory = temporaryFolder();
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), 'a private key');
    expect(memberSettings({ directory }, {}).directory).toBe(directory);
  },
);

it.each(['n1/raft', 'n1', 'raft/raft'])(
  'restored data that was moved to %s does not start an empty cluster',
  (place) => {
    const directory = temporaryFolder();
    const options = { directory, id: 'n1', endpoints: ['n1=127.0.0.1:7001'] };
    createStorage(join(directory, place));
    expect(() => memberSettings(options, {})).toThrow('move its contents into');
    createStorage(join(directory, 'raft'));
    expect(memberSettings(options, {}).directory).toBe(directory);
  },
);

it('certificates may have the names of a Kubernetes secret', () => {
  const certs = join(temporaryFolder(), 'certs');
  mkdirSync(certs);
  for (const name of ['ca.crt', 'tls.crt', 'tls.key']) writeFileSync(join(certs, name), '');
  expect(memberSettings({ certs }, CLUSTER).certs?.key).toBe(join(certs, 'tls.key'));
});

it("the member's thread gets the file names of migrations that the application has read", () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, '001_notes.sql'), 'CREATE TABLE notes (text)');
  const { sql } = structuredClone(memberSettings({ sql: { migrations: readMigrations(folder) } }, {}));
  expect(sql).toMatchObject({ steps: { current: [{ name: '001_notes.sql' }] } });
});
