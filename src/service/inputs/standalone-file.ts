// A standalone member in development listens on any free port, so its directory has a config file for the command line. The
// file names the cluster too, because another member can get that port later. Tools such as nodemon restart a program when a
// JSON file changes, so neither a stop nor an ordinary restart may touch the file.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type Address, parseAddress } from '../../transport/address.ts';
import { parseEndpoints } from './endpoints.ts';

export interface StandaloneConnection {
  readonly endpoints: string;
  readonly clusterId: string;
  /** The path of the member's own secret, relative to this file. */
  readonly secretFile?: string;
}

export const standaloneFileIn = (directory: string): string => join(directory, 'connection.json');

const textOf = ({ endpoints, clusterId, secretFile }: StandaloneConnection): string =>
  `${JSON.stringify({ endpoints, clusterId, secretFile })}\n`;

/** Writes the file, unless it already has these settings. */
export function writeStandaloneFile(directory: string, connection: StandaloneConnection): void {
  if (!isDeepStrictEqual(readStandaloneFile(directory), connection))
    writeFileSync(standaloneFileIn(directory), textOf(connection));
}

/** Deletes the file if a standalone member wrote it. An operator's own config file of that name stays. */
export function deleteStandaloneFile(directory: string): void {
  const [path, connection] = [standaloneFileIn(directory), readStandaloneFile(directory)];
  if (connection === null || addressIn(connection) === null) return;
  try {
    if (readFileSync(path, 'utf8') === textOf(connection)) rmSync(path);
  } catch {
    // The member works without the deletion, and the file's cluster id keeps commands from reaching another cluster.
  }
}

/** Returns null unless the settings name exactly one valid address. */
export function addressIn({ endpoints }: StandaloneConnection): Address | null {
  const [only, ...others] = parseEndpoints(endpoints);
  const address = parseAddress(only?.address ?? '');
  return others.length > 0 || typeof address === 'string' || address.port === 0 ? null : address;
}

/** Returns null unless the directory has a complete file. */
export function readStandaloneFile(directory: string): StandaloneConnection | null {
  try {
    const { endpoints, clusterId, secretFile } = JSON.parse(
      readFileSync(standaloneFileIn(directory), 'utf8'),
    );
    if (typeof endpoints !== 'string' || typeof clusterId !== 'string') return null;
    return { endpoints, clusterId, ...(typeof secretFile === 'string' && { secretFile }) };
  } catch {
    return null;
  }
}
