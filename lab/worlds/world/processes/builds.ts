import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

/** The root directory of the compiled copy of Kontiki that this code belongs to. */
export const ownBuild = resolve(fileURLToPath(new URL('../../../../', import.meta.url)));

const LOAD_TIMEOUT_MS = 30_000;
const PROGRAM = `
try {
  const [kontiki, storage, transport] = await Promise.all(process.argv.slice(1).map((file) => import(file)));
  const isKontiki = kontiki.RaftNode && storage.fileStorage && transport.tcpTransport;
  process.stdout.write(isKontiki ? 'valid' : 'it is another program');
} catch (error) {
  process.stdout.write(String(error.message).split('\\n')[0]);
}
process.exit();`;

/** The library as separate modules, and as the bundle. A mutated copy has only the first, and a package only the second. */
const LIBRARY_FORMS = [
  ['src/index.js', 'src/storage/index.js', 'src/transport/index.js'],
  ['bundle/index.js', 'bundle/storage.js', 'bundle/transport.js'],
] as const;

/**
 * Returns the URLs of the modules that a replica process imports from `build`, the directory of a compiled
 * version of Kontiki. Returns none if the directory holds no build.
 */
export function libraryFiles(build: string): string[] {
  const files = LIBRARY_FORMS.find(([main]) => existsSync(join(build, main))) ?? [];
  return files.map((file) => pathToFileURL(join(build, file)).href);
}

/**
 * Returns the reason why a replica cannot run the compiled version of Kontiki in the directory `build`, or
 * null if it can. The build is loaded in a child process, because loading it may run arbitrary code.
 */
export function checkBuildLoads(build: string): Promise<string | null> {
  return new Promise((resolve) => {
    const args = ['--input-type=module', '-e', PROGRAM, ...libraryFiles(build)];
    execFile(process.execPath, args, { timeout: LOAD_TIMEOUT_MS }, (error, stdout) => {
      if (stdout === 'valid') resolve(null);
      else resolve(stdout || (error === null ? 'it exits while loading' : 'it does not load'));
    });
  });
}
