// A standalone member in development listens on any free port. While it runs, its directory therefore has a config file for the
// command line. The file names the cluster too, because after a crash another member can get that port.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface StandaloneConnection {
  readonly endpoints: string;
  readonly clusterId: string;
}

export const standaloneFileIn = (directory: string): string => join(directory, 'connection.json');

/** Writes the file, and returns the function that deletes it. */
export function writeStandaloneFile(directory: string, connection: StandaloneConnection): () => void {
  const path = standaloneFileIn(directory);
  writeFileSync(path, `${JSON.stringify(connection)}\n`);
  return () => {
    try {
      rmSync(path);
    } catch {
      // A file that stays behind does no more harm than it does after a crash.
    }
  };
}

/** Returns null unless the directory has a complete file. */
export function readStandaloneFile(directory: string): StandaloneConnection | null {
  try {
    const { endpoints, clusterId } = JSON.parse(readFileSync(standaloneFileIn(directory), 'utf8'));
    return typeof endpoints === 'string' && typeof clusterId === 'string' ? { endpoints, clusterId } : null;
  } catch {
    return null;
  }
}
