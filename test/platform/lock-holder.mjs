// Opens a storage with the library in the given folder, prints the outcome, and closes it when stdin ends.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const [root, directory, mode] = process.argv.slice(2);
const load = (file) => import(pathToFileURL(join(root, 'dist/src', file)).href);

async function open() {
  if (mode === 'reader') {
    const lock = await (await load('platform/files/node-disk.js'))
      .nodeDisk()
      .lock(directory, { unchanged: true });
    return { close: () => lock.release() };
  }
  return (await load('storage/index.js')).fileStorage({ directory, backend: mode }).open({ id: 'a' });
}

try {
  const storage = await open();
  process.stdout.write('holds');
  process.stdin.resume().on('end', () => storage.close());
} catch (error) {
  process.stdout.write(`${error.reason ?? error.code}: ${error.message}`);
}
