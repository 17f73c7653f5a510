// A witness leases the role of primary to one of two servers. The bug: a server counts its lease from the answer, and not from the request.
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

const LEASE_MS = 1000;

export function witness() {
  // A lease from before a restart may still run.
  let [holder, until] = [undefined, performance.now() + LEASE_MS];
  createServer(({ url }, response) => {
    if (url !== holder && performance.now() < until) return void response.writeHead(409).end();
    [holder, until] = [url, performance.now() + LEASE_MS];
    response.end();
  }).listen(3000);
}

export async function server({ id }, { world }) {
  let until = 0;
  setInterval(() => {
    // The shared volume stands for a resource that only the primary may use.
    const left = until - performance.now();
    if (left > 0) world.uses.push({ id, from: Date.now(), to: Date.now() + Math.min(left, 100) });
  }, 100);
  for (;;) {
    const asked = performance.now();
    const options = { method: 'POST', signal: AbortSignal.timeout(1000) };
    const response = await fetch(`http://w1.test:3000/${id}`, options).catch(() => undefined);
    if (response?.ok) until = (world.fixed ? asked : performance.now()) + LEASE_MS - 50;
    await sleep(300);
  }
}
