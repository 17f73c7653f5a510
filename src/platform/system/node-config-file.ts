import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

interface Config {
  readonly nodeOptions?: Readonly<Record<string, unknown>>;
  /** A file can have one configuration for each major version of Node.js. */
  readonly configs?: readonly { readonly nodeVersion: number; readonly config: Config }[];
}

/**
 * Returns the options that Node.js has read from its `--config-file`, as flags. It shows them neither in `execArgv` nor in
 * `NODE_OPTIONS`. Returns none if the file can no longer be read.
 */
export function configFileOptions(): string[] {
  const paths = process.execArgv.flatMap(
    (flag) => /^--(?:experimental-)?config-file=(.+)/s.exec(flag)?.[1] ?? [],
  );
  const path = paths.at(-1);
  if (path === undefined) return [];
  // `process.chdir` does not change `PWD`, so that variable still names the folder in which a shell started the process.
  const file = readConfig(path, '.') ?? readConfig(path, process.env.PWD ?? '.');
  const major = Number.parseInt(process.versions.node, 10);
  const config = file?.configs?.find(({ nodeVersion }) => nodeVersion === major)?.config ?? file;
  return Object.entries(config?.nodeOptions ?? {}).map(([name, value]) => `--${name}=${value}`);
}

function readConfig(path: string, folder: string): Config | null {
  try {
    // Like Node.js, the decoder skips a byte order mark.
    return JSON.parse(new TextDecoder().decode(readFileSync(resolve(folder, path))));
  } catch {
    return null;
  }
}
