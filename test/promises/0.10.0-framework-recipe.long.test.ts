import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { DIST } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

// The guide of 0.10.0 had users copy its files into their projects, where they stay as they are.
const guide = readFileSync(new URL('../fixtures/0.10.0/frameworks.txt', import.meta.url), 'utf8');

const SERVER = `
import { getCluster } from './cluster.js';
import { register } from './instrumentation.js';
import { GET, POST } from './app/total/route.js';

const post = (body) => POST(new Request('http://localhost/total', { method: 'POST', body }));
await register();
const events = (await GET()).body.pipeThrough(new TextDecoderStream()).getReader();
const seen = [(await events.read()).value, await (await post('5')).json(), (await events.read()).value];
seen.push((await post('-1')).status);
await (await getCluster()).close();
console.log(JSON.stringify([...seen, (await events.read()).done]));`;

it.each(['development', 'production'])("the files of 0.10.0's guide to frameworks work in %s", (NODE_ENV) => {
  const cwd = temporaryFolder(DIST);
  for (const [, name = '', code = ''] of guide.matchAll(/`(\S+\.js)`:\s+```js framework\r?\n(.*?)```/gs)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), code);
  }
  writeFileSync(join(cwd, 'server.js'), SERVER);
  const settings = {
    KONTIKI_ALLOW_STANDALONE: 'true',
    KONTIKI_DIRECTORY: 'data',
    KONTIKI_LOG_LEVEL: 'silent',
  };
  const env = { SystemRoot: process.env.SystemRoot, NODE_ENV, NEXT_RUNTIME: 'nodejs', ...settings };
  const output = execFileSync(process.execPath, ['server.js'], { cwd, env, encoding: 'utf8', stdio: 'pipe' });
  expect(JSON.parse(output)).toEqual(['data: 0\n\n', 5, 'data: 5\n\n', 400, true]);
});
