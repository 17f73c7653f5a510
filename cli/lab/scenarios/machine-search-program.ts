// The child process in which `kontiki replay --machine` searches without a cluster. See machine-replay.ts.
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { searchWithoutCluster } from '../../../lab/user-tests/under-faults/under-faults.ts';

async function search([module = '', seed]: readonly string[]): Promise<void> {
  const { default: options } = await import(pathToFileURL(resolve(module)).href);
  // The user's module may keep the event loop alive.
  process.send?.({ searchOutcome: await searchWithoutCluster(options, Number(seed)) }, () => process.exit());
}

search(process.argv.slice(2)).catch(() => process.exit(1));
