// A page that shows the latest bookings, and keeps them current through server-sent events.
import type { ServerResponse } from 'node:http';
import type { Watch } from 'kontiki';

// `textContent` keeps a guest's name from being read as HTML.
export const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<link rel="icon" href="data:,">
<title>Latest bookings</title>
<h1>Latest bookings</h1>
<p role="status">Connecting…</p>
<ul></ul>
<script type="module">
  const [status, list] = document.querySelectorAll('p, ul');
  let events, retry;

  function connect() {
    events?.close();
    clearTimeout(retry);
    // A browser has only six HTTP/1.1 connections to a host, so a hidden tab gives its own back.
    if (document.hidden) return void (status.textContent = 'Connecting…');
    events = new EventSource('/latest');
    events.onmessage = show;
    // EventSource would give up for good after a 502 or 503.
    events.onerror = () => {
      status.textContent = 'The server is down or cut off, so this list may be out of date. Reconnecting…';
      events.close();
      retry = setTimeout(connect, 1000 + 2000 * Math.random());
    };
  }

  function show({ data }) {
    const items = JSON.parse(data).map(({ room, guest, state }) => {
      const item = document.createElement('li');
      item.textContent = \`Room \${room}: \${guest} (\${state})\`;
      return item;
    });
    status.textContent = items.length === 0 ? 'There are no bookings.' : '';
    list.replaceChildren(...items);
  }

  document.addEventListener('visibilitychange', connect);
  connect();
</script>
`;

// Without `x-accel-buffering`, nginx holds the events back until its buffer is full.
const HEADERS = {
  'content-type': 'text/event-stream',
  'cache-control': 'no-store',
  'x-accel-buffering': 'no',
};
/** Proxies close a silent response. By default, nginx does so after 60 s. */
const KEEP_ALIVE_MS = 15_000;

const streams = new Set<ServerResponse>();

/**
 * Sends an event for each value of a watch, until the browser leaves. All browsers of a server share one run of the query.
 *
 * @throws If the watch fails before its first value, so that the caller can still choose the status.
 */
export async function sendEvents(watch: Watch<unknown>, response: ServerResponse): Promise<void> {
  // The browser may have left while the caller was waiting, for example to check a login.
  if (response.destroyed) return void (await watch.return());
  streams.add(response);
  const keepAlive = setInterval(() => response.headersSent && response.write(':\n\n'), KEEP_ALIVE_MS);
  response.on('close', () => {
    streams.delete(response);
    clearInterval(keepAlive);
    void watch.return();
  });
  try {
    for await (const value of watch) {
      if (!response.headersSent) response.writeHead(200, HEADERS);
      // The loop waits for the write, so a slow browser skips values instead of filling the memory.
      await new Promise((resolve) => response.write(`data: ${JSON.stringify(value)}\n\n`, resolve));
    }
  } catch (error) {
    if (!response.headersSent) throw error;
    console.error(`a browser has to reconnect: ${error}`);
  } finally {
    clearInterval(keepAlive);
  }
  response.end();
}

/** An open stream would keep the server from closing. */
export function endEvents(): void {
  for (const response of streams) response.destroy();
}
