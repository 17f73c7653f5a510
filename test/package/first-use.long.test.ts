import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { temporaryFolder } from '../support/folders.ts';
import { projectWithPackage } from '../support/packed-package.ts';

const COUNTER = `import { cell, defineStateMachine } from 'kontiki';
export const machine = defineStateMachine({
  replicate: 'writes',
  tables: { total: cell(0) },
  commands: { add: (db, amount) => db.total.set(db.total.get() + amount) },
  queries: {},
});`;
const SERVER = `import { start } from 'kontiki/service';
import { machine } from './counter.mjs';
const cluster = await start({ directory: 'data', module: new URL('./counter.mjs', import.meta.url) });
console.log(\`total \${await machine.bind(cluster.machine()).add(2)}\`);
await cluster.close();`;

it('the packed package keeps the state of a service over a restart, and runs a scenario', () => {
  const cwd = projectWithPackage(temporaryFolder());
  const node = (...args) => execFileSync(process.execPath, args, { cwd, encoding: 'utf8', stdio: 'pipe' });
  writeFileSync(join(cwd, 'counter.mjs'), COUNTER);
  writeFileSync(join(cwd, 'server.mjs'), SERVER);
  expect(node('server.mjs')).toContain('total 2');
  expect(node('server.mjs')).toContain('total 4');
  expect(node(`node_modules/kontiki/${manifest.bin.kontiki}`, 'run', 'baseline')).toContain('PASSED');
});
