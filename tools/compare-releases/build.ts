import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Client from '../../src/client/index.ts';
import type * as Library from '../../src/index.ts';
import type * as Storage from '../../src/storage/index.ts';
import type * as Transport from '../../src/transport/index.ts';

/** The part of the public API that workloads use. */
export interface Build
  extends Pick<typeof Library, 'RaftNode' | 'hooks'>,
    Pick<typeof Client, 'connect'>,
    Pick<typeof Storage, 'memoryStorage'>,
    Pick<typeof Transport, 'memoryNetwork'> {}

/** Loads the build in the `dist` of a folder. */
export async function loadBuild(folder: string): Promise<Build> {
  const parts = ['', 'client', 'storage', 'transport'].map(
    (part) => import(pathToFileURL(join(folder, 'dist', 'src', part, 'index.js')).href),
  );
  return Object.assign({}, ...(await Promise.all(parts)));
}
