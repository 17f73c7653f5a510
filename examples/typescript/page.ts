// A page that shows the latest bookings, and keeps them current through server-sent events.
import { readFileSync } from 'node:fs';

/** This page has no bundler, so the server sends it `kontiki/browser`, which is one file. */
export const liveValueScript = readFileSync(new URL(import.meta.resolve('kontiki/browser')));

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
  import { liveClient } from '/live-value.js';

  const [status, list] = document.querySelectorAll('p, ul');

  function statusOf({ value, isLive, failure }) {
    if (isLive) return value.length === 0 ? 'There are no bookings.' : '';
    if (failure === null) return 'Connecting…';
    if (failure.isRefusal) return \`The server refuses to send the bookings (\${failure.status}).\`;
    return 'The server is down or cut off, so this list may be out of date. Reconnecting…';
  }

  function itemOf({ room, guest, state }) {
    const item = document.createElement('li');
    item.textContent = \`Room \${room}: \${guest} (\${state})\`;
    return item;
  }

  // All values of a client share one connection. After a migration, this script may not know their shapes.
  const live = liveClient('/values', { onOutdated: () => location.reload() });
  live.latest().subscribe((latest) => {
    status.textContent = statusOf(latest);
    list.replaceChildren(...(latest.value ?? []).map(itemOf));
  });
</script>
`;
