import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { eventually } from '../examples/kv-cluster.ts';
import { temporaryFolder } from '../support/folders.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));

it('examples/sql runs atomic batches and queries, refuses bad requests, and keeps its data', async () => {
  const [raftPort, port] = await freePorts(2);
  const cwd = temporaryFolder();
  const post = async (path: string, body: unknown): Promise<[number, unknown]> => {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', body: text });
    return [response.status, await response.json()];
  };
  const start = async (): Promise<ChildProcess> => {
    const env = {
      ...process.env,
      MEMBERS: `n1=127.0.0.1:${raftPort}`,
      PORT: String(port),
    };
    const child = spawn(process.execPath, [join(root, 'examples/sql/server.mjs'), 'n1'], {
      cwd,
      env,
      stdio: 'ignore',
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    await eventually('the server answers', 60_000, () =>
      post('/query', ['SELECT 1']).then(
        ([status]) => status === 200 || null,
        () => null,
      ),
    );
    return child;
  };

  const first = await start();
  const insert = (text: string): unknown => ['INSERT INTO notes VALUES (?) RETURNING rowid', text];
  expect(await post('/execute', [['CREATE TABLE notes (text UNIQUE)'], insert('milk')])).toEqual([
    200,
    [[], [{ rowid: 1 }]],
  ]);
  for (const [path, body, message] of [
    ['/execute', [insert('eggs'), insert('milk')], 'UNIQUE'],
    ['/execute', [['SELECT ?', [1]]], 'Bad Request'],
    ['/execute', [['DELETE FROM notes WHERE text = ?', ...Array(300_000).fill(1)]], 'at most 32766'],
    ['/execute', '[["DELETE FROM notes WHERE text = :a", {"__proto__": 1}]]', '__proto__'],
    ['/execute', [null], 'expected a statement'],
    ['/execute', '[', 'JSON'],
    ['/query', ['DELETE FROM notes'], 'SQLITE_READONLY'],
    ['/query?consistency=any', ['SELECT 1'], 'linearizable'],
  ] as const)
    expect(await post(path, body)).toEqual([400, { error: expect.stringContaining(message) }]);
  first.kill('SIGKILL');
  await once(first, 'exit');

  const second = await start();
  const select = [`SELECT text, x'ff' AS bytes, 1 << 60 AS big FROM notes WHERE rowid > :id`, { id: 0 }];
  for (const consistency of ['linearizable', 'lease', 'local'])
    expect(await post(`/query?consistency=${consistency}`, select)).toEqual([
      200,
      [{ text: 'milk', bytes: '/w==', big: '1152921504606846976' }],
    ]);
  second.kill();
  await once(second, 'exit');
});
