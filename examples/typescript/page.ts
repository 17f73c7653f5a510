// A page that shows the latest bookings, and keeps them current through server-sent events.
import type { ServerResponse } from 'node:http';
import type { Watch } from 'kontiki';

// The browser reconnects by itself. `textContent` keeps a guest's name from being read as HTML.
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
  const events = new EventSource('/latest');
  events.onerror = () => (status.textContent = 'Connecting…');
  events.onmessage = ({ data }) => {
    const items = JSON.parse(data).map(({ room, guest, state }) => {
      const item = document.createElement('li');
      item.textContent = \`Room \${room}: \${guest} (\${state})\`;
      return item;
    });
    status.textContent = items.length === 0 ? 'There are no bookings.' : '';
    list.replaceChildren(...items);
  };
</script>
`;

const streams = new Set<ServerResponse>();

/** Sends each value of a watch as an event, until the browser leaves. All browsers of a server share one run of the query. */
export async function sendEvents(watch: Watch<unknown>, response: ServerResponse): Promise<void> {
  streams.add(response);
  response.on('close', () => watch.return());
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
  try {
    // The loop waits for the write, so a slow browser skips values instead of filling the memory.
    for await (const value of watch)
      await new Promise((resolve) => response.write(`data: ${JSON.stringify(value)}\n\n`, resolve));
  } catch (error) {
    console.error(`a browser has to reconnect: ${error}`);
  }
  streams.delete(response);
  response.end();
}

/** An open stream would keep the server from closing. */
export function endEvents(): void {
  for (const response of streams) response.destroy();
}
