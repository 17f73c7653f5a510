// Starts three servers on this machine. Ctrl-C stops them. Their data stays in the `data` folder.
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const server = fileURLToPath(new URL('server.js', import.meta.url));
const endpoints = 'n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003';

for (const number of [1, 2, 3]) {
  const env = {
    ...process.env,
    KONTIKI_ENDPOINTS: endpoints,
    KONTIKI_ID: `n${number}`,
    KONTIKI_DIRECTORY: `data/n${number}`,
    PORT: `800${number}`,
  };
  const child = spawn(process.execPath, [server], { env, stdio: 'inherit' });
  // Exit with code 0 only if every server shuts down cleanly.
  child.on('exit', (code) => {
    process.exitCode ||= code ?? 1;
  });
  process.on('SIGTERM', () => child.kill('SIGTERM'));
}

// The terminal sends Ctrl-C to the servers too, so ignore it here and wait for them to exit.
process.on('SIGINT', () => {});

console.log(`Once the servers have printed their addresses, open http://127.0.0.1:8003 in a browser, and try this in another terminal:
  curl -H 'idempotency-key: a' -d '{"room":"101","guest":"Ada","from":1,"nights":2}' http://127.0.0.1:8001/bookings
  curl -X POST http://127.0.0.1:8002/bookings/1/confirm
  curl http://127.0.0.1:8003/totals
  npx kontiki status --endpoints ${endpoints}

To watch the service in a browser, open the address that this prints:
  npx kontiki console --endpoints ${endpoints}`);
