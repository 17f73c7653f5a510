import { once } from 'node:events';
import { createServer } from 'node:net';

/**
 * The start of the range from which free ports are picked. The range lies below the ephemeral ports, because
 * otherwise an outgoing connection could take a picked port before the caller listens on it.
 */
const FROM = 15_000;
const TO = 32_000;

/** Returns distinct TCP ports that were free on the loopback address a moment ago. */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>();
  while (ports.size < count) {
    const port = FROM + Math.floor(Math.random() * (TO - FROM));
    if (!ports.has(port) && (await isFree(port))) ports.add(port);
  }
  return [...ports];
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  const isListening = new Promise<boolean>((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => resolve(true));
  });
  if (!(await isListening)) return false;
  await once(server.close(), 'close');
  return true;
}
