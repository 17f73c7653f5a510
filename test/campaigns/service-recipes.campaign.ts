// Installs the packed package beside Payload and pm2, and follows the guide's recipes for them.
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { driver } from '../service/backup/support.ts';
import { blocksOf } from '../support/doc-programs.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PATIENTLY = { timeout: 90_000, interval: 250 };
const cwd = mkdtempSync(join(tmpdir(), 'kontiki-recipes-'));
const run = promisify(execFile);
const write = (name: string, text: string) => writeFileSync(join(cwd, name), text);
const node = async (env: object, ...args: string[]) =>
  (await run(process.execPath, args, { cwd, env: { PATH: process.env.PATH, ...env }, timeout: 120_000 }))
    .stdout;

beforeAll(async () => {
  write('package.json', '{"type": "module"}');
  const { stdout } = await run('npm', ['pack', '--silent', '--ignore-scripts', ROOT], { cwd });
  const packages = [`./${stdout.trim()}`, 'payload@3', '@payloadcms/db-sqlite@3', 'tsx@4', 'pm2@7'];
  await run('npm', ['install', '--ignore-scripts', '--no-audit', ...packages], { cwd });
  const adapter = join(cwd, 'node_modules/kontiki/examples/payload/kontiki-adapter.mjs');
  write('kontiki-adapter.mjs', readFileSync(adapter, 'utf8'));
  for (const { name, code } of blocksOf(readFileSync(join(ROOT, 'docs/guide/service.md'), 'utf8')))
    if (name !== undefined) write(name, code);
  // A changed default rebuilds both tables, whose lists are child tables with ON DELETE CASCADE.
  write(
    'cms.mjs',
    `import { start } from 'kontiki/service';
    import { buildConfig, getPayload } from 'payload';
    import { kontikiAdapter } from './kontiki-adapter.mjs';
    const [mode, title] = process.argv.slice(2);
    const cluster = await start({ directory: mode, allowStandalone: true, sql: { driver: ${JSON.stringify(driver)} } });
    const collections = ['pages', 'posts'].map((slug) => ({ slug, fields: [
      { name: 'title', type: 'text', defaultValue: title },
      { name: 'links', type: 'array', fields: [{ name: 'url', type: 'text' }] },
    ] }));
    const prodMigrations = mode === 'migrate' ? (await import('./migrations/index.ts')).migrations : undefined;
    const db = kontikiAdapter(cluster, { prodMigrations, migrationDir: 'migrations', push: mode === 'push' });
    const config = buildConfig({ secret: 'test', telemetry: false, typescript: { autoGenerate: false }, collections, db });
    const payload = await cluster.locks.request('payload', () => getPayload({ config }));
    if (mode === 'generate') await payload.db.createMigration({ payload, migrationName: title });
    else for (const collection of ['pages', 'posts']) {
      await payload.create({ collection, data: { links: [{ url: title }] } });
      const { docs } = await payload.find({ collection, sort: 'id' });
      const { rows } = await cluster.sql.execute("SELECT dflt_value FROM pragma_table_info(?) WHERE name = 'title'", [collection]);
      console.log(collection, rows[0][0], docs.map(({ links }) => links[0]?.url).join());
    }
    await cluster.close();
    process.exit();`,
  );
}, 600_000);
afterAll(() => rmSync(cwd, { recursive: true, force: true }));

const REBUILT = "pages 'new' old,new\nposts 'new' old,new\n";

it("Payload's push creates and rebuilds tables without a question, and keeps their children", async () => {
  await node({}, 'cms.mjs', 'push', 'old');
  expect(await node({}, 'cms.mjs', 'push', 'new')).toContain(REBUILT);
});

it("Payload's generated migrations rebuild tables, and keep their children", async () => {
  let output = '';
  for (const title of ['old', 'new']) {
    await node({}, 'cms.mjs', 'generate', title);
    output = await node({ NODE_ENV: 'production' }, '--import', 'tsx', 'cms.mjs', 'migrate', title);
  }
  expect(output).toContain(REBUILT);
});

it('`pm2 reload` replaces a member in cluster mode', async () => {
  const [PORT, raftPort] = await freePorts(2);
  write(
    'server.mjs',
    `import { createServer } from 'node:http';
    import { start } from 'kontiki/service';
    const cluster = await start({ waitForDirectoryMs: 60_000, handleSignals: true });
    const starts = await cluster.kv.update('starts', (count = 0) => count + 1);
    createServer(async (_, response) => response.end(starts + ' ' + (await cluster.readiness()).ok)).listen(process.env.PORT, '127.0.0.1');`,
  );
  // pm2 gets a daemon of its own. The file `touch` and the last variable keep it from looking for updates.
  mkdirSync(join(cwd, 'pm2'));
  write('pm2/touch', '');
  const own = { PM2_HOME: join(cwd, 'pm2'), PM2_DISCRETE_MODE: 'true', PM2_DISABLE_VERSION_CHECK: 'true' };
  const member = {
    PORT,
    KONTIKI_ID: 'a',
    KONTIKI_ENDPOINTS: `a=127.0.0.1:${raftPort}`,
    KONTIKI_DIRECTORY: 'a',
  };
  const pm2 = (...args: string[]) => node({ ...own, ...member }, 'node_modules/pm2/bin/pm2', ...args);
  const ask = async () =>
    (await fetch(`http://127.0.0.1:${PORT}`, { signal: AbortSignal.timeout(2000) })).text();
  onTestFinished(async () => void (await pm2('kill')), 60_000);
  await pm2('start', 'ecosystem.json');
  await expect.poll(ask, PATIENTLY).toBe('1 true');
  await pm2('reload', 'shop');
  await expect.poll(ask, PATIENTLY).toBe('2 true');
  expect(JSON.parse(await pm2('jlist'))).toMatchObject([{ pm2_env: { status: 'online', restart_time: 1 } }]);
});
