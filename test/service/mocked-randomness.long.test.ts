import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { moduleWith } from './support.ts';

const PROGRAM = `
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
const used = new Set();
const mock = (object, name, result) => (object[name] = (given) => (used.add(name), result(given)));
for (const object of [crypto, globalThis.crypto]) mock(object, 'randomUUID', () => 'order-1');
mock(globalThis.crypto, 'getRandomValues', (target) => target);
mock(crypto, 'randomFillSync', (target) => target);
mock(crypto, 'randomBytes', Buffer.alloc);
mock(crypto, 'randomInt', () => 4);
Math.random = () => 0.5;
syncBuiltinESMExports();

const { start } = await import('kontiki/service');
const machine = () => ({ stateMachine: { apply() {}, query() {} } });
const members = await Promise.all([1, 2].map(() => start({ temporary: true, module: { machine } })));
for (const member of members) await member.machine().propose(1);
const clusters = new Set(members.map((member) => member.machine().clusterId)).size;
const plain = await start({ temporary: true });
await plain.backup('all.backup');
for (const member of [...members, plain]) await member.close();
console.log(JSON.stringify({ clusters, used: [...used] }));`;

it('temporary members get their own directories and identities if a test has mocked the random functions', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [moduleWith(PROGRAM)], {
    cwd: temporaryFolder(),
  });
  expect(JSON.parse(stdout)).toEqual({ clusters: 2, used: [] });
});
