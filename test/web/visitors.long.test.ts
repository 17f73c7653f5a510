// A real server with a small heap, whose visitor asks for as many large values as it can.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { moduleWith } from '../service/support.ts';

/** The latest 500 posts take 70 kB as bytes, and 1.5 MB once they are decoded. */
const SERVER = `
import { createServer } from 'node:http';
import { defineStateMachine, table } from 'kontiki';
import { start } from 'kontiki/service';
import { sendLiveEndpoint } from 'kontiki/web';
import { z } from 'zod';
const machine = defineStateMachine({
  tables: { posts: table((post) => post.id) },
  inputs: { latest: z.object({ limit: z.int().min(1).max(500) }) },
  commands: { add: (db, post) => void db.posts.put(post) },
  queries: { latest: (db, { limit }) => db.posts.list({ reverse: true, limit }) },
});
const logger = { info() {}, warn() {}, error() {} };
const blog = machine.bind((await start({ temporary: true, module: { machine }, logger })).machine());
const points = Array.from({ length: 40 }, (_, x) => [x, 1]);
await Promise.all(Array.from({ length: 500 }, (_, id) => blog.add({ id, points })));
const server = createServer(async (request, response) => {
  if (request.url !== '/own') return sendLiveEndpoint(response, { latest: (input) => [blog.latest, input] }, { logger });
  await using watch = blog.latest.watch({ limit: 450 });
  response.end(String(await watch.next().then(({ value }) => value.length, String)));
});
server.listen(0, '127.0.0.1', () => process.send(server.address().port));
`;

async function startServer() {
  const child = fork(moduleWith(SERVER), { execArgv: ['--max-old-space-size=128'] });
  const ended = new AbortController();
  onTestFinished(async () => {
    ended.abort();
    if (child.kill('SIGKILL')) await once(child, 'exit');
  });
  const url = `http://127.0.0.1:${(await once(child, 'message'))[0]}`;

  /** Resolves with the number of values that are served, and leaves the stream open. */
  async function watch(inputs: object[]): Promise<number> {
    const query = new URLSearchParams(inputs.map((input) => ['v', `latest:${JSON.stringify(input)}`]));
    const response = await fetch(`${url}/?${query}`, { signal: ended.signal });
    const statuses = new Map<string, string>();
    let tail = '';
    for await (const text of response.body
      .pipeThrough(new TextDecoderStream())
      .values({ preventCancel: true })) {
      for (const [, at, status] of (tail + text).matchAll(/event: \[(\d+),(\d{3})/g))
        statuses.set(at, status);
      tail = text.slice(-30);
      if (statuses.size === inputs.length) break;
    }
    return [...statuses.values()].filter((status) => status === '200').length;
  }
  return { watch, watchOwn: async () => (await fetch(`${url}/own`)).text() };
}

const hundred = (inputAt: (at: number) => object) => Array.from({ length: 100 }, (_, at) => inputAt(at));

it('serves any number of values whose inputs are equal after their schema', {
  timeout: 120_000,
}, async () => {
  const { watch } = await startServer();
  for (let stream = 0; stream < 3; stream += 1)
    expect(await watch(hundred((at) => ({ limit: 500, n: 100 * stream + at })))).toBe(100);
  expect(await watch([{ limit: 499 }])).toBe(1);
});

it("leaves room for other streams and the application's own watches", { timeout: 120_000 }, async () => {
  const { watch, watchOwn } = await startServer();
  // The share of a stream is 680 kB beside its largest result.
  expect(await watch(hundred((at) => ({ limit: 500 - at })))).toBeLessThan(13);
  expect(await watch([{ limit: 400 }])).toBe(1);
  let limit = 399;
  while (limit > 0 && (await watch([{ limit }])) === 1) limit -= 1;
  expect(limit).toBeGreaterThan(0);
  expect(await watchOwn()).toBe('450');
});
