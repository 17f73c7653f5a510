import { once } from 'node:events';
import { createServer } from 'node:http';
import { sendLiveEndpoint } from 'kontiki/web';
import { describe, expect, it, onTestFinished } from 'vitest';
import { hasNginx, startNginx } from '../campaigns/nginx.ts';
import { readerOf } from './support.ts';

async function startServer(port = 0) {
  const server = createServer(({ url }, response) =>
    url === '/live' ? response.end() : sendLiveEndpoint(response, { secret: () => null }),
  ).listen(port, '127.0.0.1');
  await once(server, 'listening');
  const stop = () => new Promise((resolve) => server.close(resolve).closeAllConnections());
  onTestFinished(stop);
  return { port: server.address().port, stop };
}

describe.skipIf(!hasNginx)("the guide's nginx", () => {
  it('gives no 502 during a quick rolling restart', async () => {
    const servers = [await startServer(), await startServer(), await startServer()];
    const url = await startNginx(servers.map(({ port }) => port));
    const statuses = new Set<number>();
    for (const { port, stop } of servers) {
      await stop();
      for (let count = 0; count < 6; count += 1) statuses.add((await fetch(`${url}live`)).status);
      await startServer(port);
    }
    expect([...statuses]).toEqual([200]);
  });

  it('passes an event on at once, also behind a second one', async () => {
    const inner = await startNginx([(await startServer()).port]);
    const outer = await startNginx([Number(new URL(inner).port)]);
    const next = readerOf(await fetch(`${outer}values?v=secret:`, { signal: AbortSignal.timeout(30_000) }));
    expect(await next()).toContain('event: [0,403]');
    await next.cancel();
  });
});
