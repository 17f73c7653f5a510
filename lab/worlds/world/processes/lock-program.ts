import { nodeDisk } from '../../../../src/platform/files/node-disk.ts';

/** This program exits with code 0 if another process holds the lock on the given directory. */
const [folder = ''] = process.argv.slice(2);
process.exitCode = await nodeDisk()
  .lock(folder)
  .then(
    async (lock) => {
      await lock.release();
      return 1;
    },
    ({ code }: NodeJS.ErrnoException) => (code === 'ELOCKED' ? 0 : 1),
  );
