import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { codeOf } from '../../platform/thrown-value.ts';
import type { Address } from '../../transport/address.ts';
import { addressIn, readStandaloneFile, type StandaloneConnection } from './standalone-file.ts';

const CONNECT_WITHIN_MS = 1000;

/** Returns the settings in a directory's `connection.json`, or null if it has none or its member has stopped. */
export async function runningStandalone(directory: string): Promise<StandaloneConnection | null> {
  const connection = readStandaloneFile(directory);
  const address = connection && addressIn(connection);
  // The port comes first, because the test of a free lock holds it for a moment, which would refuse a member that is starting.
  if (address === null || (await isRefused(address)) || (await isUnlocked(directory))) return null;
  return connection;
}

async function isRefused({ host, port }: Address): Promise<boolean> {
  const socket = connect({ host, port });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_WITHIN_MS) });
    return false;
  } catch (error) {
    return codeOf(error) === 'ECONNREFUSED';
  } finally {
    socket.destroy();
  }
}

/** An open port proves nothing, because another program can have taken it since the member stopped. */
async function isUnlocked(directory: string): Promise<boolean> {
  const { nodeDisk } = await import('../../platform/files/node-disk.ts');
  try {
    const lock = await nodeDisk().lock(join(directory, 'raft'), { unchanged: true });
    await lock.release();
    return true;
  } catch (error) {
    return codeOf(error) === 'ENOENT';
  }
}
