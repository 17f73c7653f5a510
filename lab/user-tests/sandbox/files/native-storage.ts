import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { refuse } from '../application/refusal.ts';
import type { Patches } from '../patches.ts';
import { DIRECTORY } from './files.ts';

const SQLITE_CANTOPEN = 14;

/** The threads whose program may keep its files on the simulated disk. Any other may handle a missing database by itself. */
export const diskUsers = new WeakSet<SimulatedThread>();

/**
 * SQLite looks for the simulated folder on the real disk, and a server that catches that error would pass without its storage.
 * Node.js does not update the named imports of `node:sqlite`, so the constructor cannot be replaced. It does assign `errcode` to each
 * error of SQLite, which an inherited setter sees, also for `ATTACH`.
 */
export function refuseNativeStorage(patches: Patches<SimulatedThread>): void {
  function assign(this: object, value: unknown): void {
    Object.defineProperty(this, 'errcode', { value, writable: true, enumerable: true, configurable: true });
  }
  const set = patches.wrap<[unknown]>(assign, (thread, { given: [code], self, real }) => {
    if (code === SQLITE_CANTOPEN && Object(self).code === 'ERR_SQLITE_ERROR' && diskUsers.has(thread))
      refuse(
        thread,
        'a file of SQLite',
        `SQLite could not open it, and cannot reach ${DIRECTORY}: use plain files there, ':memory:', or a model in \`world\``,
      );
    return real();
  });
  patches.define(Error.prototype, 'errcode', { set: set as (value: unknown) => void });
}
