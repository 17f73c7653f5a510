import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { TransportFailed } from '../transport/errors.ts';
import { addressIn, readStandaloneFile } from './inputs/standalone-file.ts';
import { isForDevelopment, type MemberSettings } from './settings.ts';

/**
 * Opens a standalone member on the port of its last start, which keeps `connection.json` unchanged, or else on any free port.
 * It does not test the last port first, because a member in a copy of the directory could take it after the test.
 */
export async function openOnAnyPort<Opened>(
  settings: MemberSettings,
  open: (listen: string) => Promise<Opened>,
): Promise<Opened> {
  const port = lastPort(settings);
  try {
    if (port !== undefined) return await open(`127.0.0.1:${port}`);
  } catch (error) {
    if (!(error instanceof TransportFailed && error.reason === 'cannot-listen')) throw error;
  }
  return open(await freeAddress());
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
