import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { TransportFailed } from '../../transport/errors.ts';
import { addressIn, readStandaloneFile } from '../inputs/standalone-file.ts';
import { isForDevelopment, type MemberSettings } from '../settings.ts';

const ATTEMPTS_MAX = 4;

/**
 * Opens a standalone member on the port of its last start, which keeps `connection.json` unchanged, or else on any free port.
 * Another process can take even a free port before the transport listens on it, so a failure to listen leads to a new choice.
 */
export async function openOnAnyPort<Opened>(
  settings: MemberSettings,
  open: (listen: string) => Promise<Opened>,
): Promise<Opened> {
  const port = lastPort(settings);
  let listen = port === undefined ? await freeAddress() : `127.0.0.1:${port}`;
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await open(listen);
    } catch (error) {
      const isTaken = error instanceof TransportFailed && error.reason === 'cannot-listen';
      if (!isTaken || attempt === ATTEMPTS_MAX) throw error;
    }
    listen = await freeAddress();
  }
}

function lastPort(settings: MemberSettings): number | undefined {
  // A member without a storage bootstraps at once, which is safe only at an address that no existing cluster can list.
  if (!isForDevelopment(settings) || !existsSync(join(settings.directory, 'raft'))) return undefined;
  const connection = readStandaloneFile(settings.directory);
  return connection === null ? undefined : addressIn(connection)?.port;
}

/** A bootstrap list cannot have port 0, so the port is chosen before the transport listens on it. */
async function freeAddress(): Promise<string> {
  const server = createServer().listen({ host: '127.0.0.1', port: 0, exclusive: true });
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return `127.0.0.1:${port}`;
}
