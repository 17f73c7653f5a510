import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { start } from 'kontiki/service';
import { sendEventStream } from 'kontiki/web';
import { expect, onTestFinished } from 'vitest';
import { itInBrowser, openPage } from '../browser/browser.ts';
import { DIST } from '../service/support.ts';
import { boxMachine } from './support.ts';

const PAGE = `<!doctype html><link rel="icon" href="data:,"><script type="module">
  ${readFileSync(join(DIST, 'src/browser/index.js'), 'utf8')}
  window.store = liveValue('/stream');
  window.unsubscribe = store.subscribe(() => {});
</script>`;

itInBrowser(
  'a page tells a refusal from an outage, recovers from both, and releases its stream',
  async () => {
    const machine = boxMachine();
    const cluster = await start({ temporary: true, module: { machine } });
    const box = machine.bind(cluster.machine());
    let status = 401;
    let location = '/login';
    let streams = 0;
    const server = createServer(async (request, response) => {
      if (request.url === '/stream' && status === 307)
        return response.writeHead(307, { location: '/moved' }).end();
      if (request.url === '/moved') return sendEventStream(response, box.content);
      if (request.url !== '/stream')
        return response.writeHead(200, { 'content-type': 'text/html' }).end(PAGE);
      if (status !== 200) return response.writeHead(status, { location }).end();
      streams += 1;
      await sendEventStream(response, box.content);
      streams -= 1;
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    // The browser logs the statuses, which `open` would count as problems.
    const { page, problems } = await openPage(`http://127.0.0.1:${server.address().port}/`);
    onTestFinished(async () => {
      await page.context().close();
      server.close().closeAllConnections();
      await cluster.close();
    });
    const state = () => expect.poll(() => page.evaluate('store.get()'), { timeout: 60_000 });

    await state().toEqual({ value: undefined, isLive: false, failure: { isRefusal: true, status: 401 } });
    status = 302;
    await state().toMatchObject({ failure: { isRefusal: true, status: 200 } });
    location = `http://localhost:${server.address().port}/login`;
    await state().toMatchObject({ failure: { isRefusal: true, status: null } });
    status = 307;
    await state().toEqual({ value: 0, isLive: true, failure: null });
    const value = '🛶\n'.repeat(50_000);
    await box.put(value);
    await state().toEqual({ value, isLive: true, failure: null });

    status = 503;
    server.closeAllConnections();
    await state().toEqual({ value, isLive: false, failure: { isRefusal: false, status: 503 } });
    status = 200;
    await state().toMatchObject({ isLive: true });

    // The format is also that of the standard reader, which must see the keep-alive.
    await box.put(1);
    const events = await page.evaluate(`new Promise((resolve) => {
    const source = new EventSource('/stream');
    source.onmessage = ({ data }) => source.addEventListener('alive', () => resolve([data, source.close() ?? 'alive']));
  })`);
    expect(events).toEqual(['1', 'alive']);

    await page.evaluate('unsubscribe()');
    await expect.poll(() => streams, { timeout: 60_000 }).toBe(0);
    const expected = /^Failed to load resource|CORS policy|^unexpected request for .*\/login$/;
    expect(problems.filter((problem) => !expected.test(problem))).toEqual([]);
  },
);
