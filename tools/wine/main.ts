/** `npm run wine`: runs the platform check, or the given command, with the Windows build of Node under Wine. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { SetupError } from './setup-error.ts';
import { updateWindowsCheckout } from './windows-checkout.ts';

const NODE_VERSION = '26';
/** Node.js 26 crashes at its start under Wine 8. */
const WINE_VERSION_MIN = 10;
const USAGE = `Usage: npm run wine [-- COMMAND [ARGUMENT...]]

Without a command, runs the platform check (storage, SQLite, coordination and the service) under Wine.
COMMAND is node, npm, npx or the path of a Windows program. npm and npx run in .kontiki/wine, a copy of
the working tree with the packages for Windows.

  KONTIKI_WINE_NODE  the path of node.exe (default: Node ${NODE_VERSION} from conda-forge, fetched with micromamba)
  WINEPREFIX         Wine's directory (default: one in node_modules/.cache)
`;

const here = import.meta.dirname;
const root = resolve(here, '../../..');
const cache = join(root, 'node_modules/.cache/kontiki-wine');
/** This folder is not in the cache, because vitest treats everything below `node_modules` as a dependency. */
const windowsCheckout = join(root, '.kontiki/wine');

function findNode(): string {
  const given = process.env.KONTIKI_WINE_NODE;
  if (given) {
    if (fs.statSync(given, { throwIfNoEntry: false })?.isFile()) return resolve(given);
    throw new SetupError(
      `KONTIKI_WINE_NODE is ${given}, which is not a file. Set it to the path of node.exe.`,
    );
  }
  const folder = join(cache, `node-${NODE_VERSION}`);
  const node = join(folder, 'node.exe');
  if (fs.existsSync(node)) return node;
  console.log(`Fetching Node ${NODE_VERSION} for Windows into ${folder}`);
  const from = ['--override-channels', '-c', 'conda-forge', '--platform', 'win-64', '--no-deps'];
  const args = ['create', '-q', '-y', '-p', folder, ...from, `nodejs=${NODE_VERSION}`];
  const { error, status } = spawnSync('micromamba', args, { stdio: 'inherit' });
  if (status === 0 && fs.existsSync(node)) return node;
  fs.rmSync(folder, { recursive: true, force: true });
  throw new SetupError(
    `Node for Windows could not be fetched, because micromamba ${error ? 'is not installed' : 'failed'}. ` +
      'You can also unpack the Windows zip file from nodejs.org, and set KONTIKI_WINE_NODE to its node.exe.',
  );
}

/** Creates Wine's directory if necessary, and returns the environment that selects it. */
function prepareWine(node: string): NodeJS.ProcessEnv & { readonly WINEPREFIX: string } {
  const env = {
    WINEDEBUG: '-all',
    // Without this, a new prefix offers to download Mono and Gecko.
    WINEDLLOVERRIDES: 'mscoree=;mshtml=',
    // npm's variables describe the installation outside Wine.
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(npm_|NODE$)/.test(name))),
    WINEPREFIX: resolve(process.env.WINEPREFIX || join(cache, 'prefix')),
    WINEPATH: windowsPath(dirname(node)),
  };
  fs.mkdirSync(env.WINEPREFIX, { recursive: true });
  // Node refuses to start on the Windows 7 that older versions of Wine report by default.
  const { status } = spawnSync('wine', ['winecfg', '-v', 'win10'], { env, stdio: 'ignore' });
  if (status === 0) return env;
  throw new SetupError(
    `Wine cannot use ${env.WINEPREFIX}. Run \`wine winecfg\` with that WINEPREFIX to see why.`,
  );
}

const windowsPath = (path: string): string => `Z:${path.replaceAll('/', '\\')}`;

function commandLine(node: string, [program, ...args]: readonly string[]): string[] {
  if (program === undefined) return [node, windowsPath(join(here, 'platform-check.js'))];
  if (program === 'node') return [node, ...args];
  if (program !== 'npm' && program !== 'npx') return [program, ...args];
  return [node, windowsPath(join(dirname(node), `node_modules/npm/bin/${program}-cli.js`)), ...args];
}

/** Node under Wine cannot write to a Unix pipe, so its output goes to a file, which is copied as it grows. */
async function runUnderWine(args: readonly string[], env: NodeJS.ProcessEnv, cwd = '.'): Promise<number> {
  const folder = fs.mkdtempSync(join(tmpdir(), 'kontiki-wine-'));
  const output = fs.openSync(join(folder, 'output'), 'a+');
  let copied = 0;
  const copy = (): void => {
    const bytes = Buffer.alloc(fs.fstatSync(output).size - copied);
    copied += fs.readSync(output, bytes, 0, bytes.length, copied);
    process.stdout.write(bytes);
  };
  const timer = setInterval(copy, 100);
  try {
    const child = spawn('wine', args, { cwd, env, stdio: ['ignore', output, output] });
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal));
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
    return code ?? 128 + constants.signals[signal];
  } finally {
    clearInterval(timer);
    copy();
    fs.closeSync(output);
    fs.rmSync(folder, { recursive: true });
  }
}

async function main(args: readonly string[]): Promise<number> {
  if (args[0]?.startsWith('-')) {
    process.stdout.write(USAGE);
    return args[0] === '--help' || args[0] === '-h' ? 0 : 2;
  }
  const { stdout } = spawnSync('wine', ['--version'], { encoding: 'utf8' });
  if (Number(/^wine-(\d+)/.exec(stdout ?? '')?.[1] ?? 0) < WINE_VERSION_MIN) {
    throw new SetupError(
      `This needs Wine ${WINE_VERSION_MIN} or later. On Debian 13 or later, run: apt-get install wine wine64`,
    );
  }
  const node = findNode();
  const env = prepareWine(node);
  if (args[0] !== 'npm' && args[0] !== 'npx') return runUnderWine(commandLine(node, args), env);
  const runInCheckout = (words: readonly string[]): Promise<number> =>
    runUnderWine(commandLine(node, words), env, windowsCheckout);
  await updateWindowsCheckout(root, windowsCheckout, (words) => runInCheckout(['npm', ...words]));
  return runInCheckout(args);
}

process.exitCode = await main(process.argv.slice(2)).catch((error: unknown) => {
  if (!(error instanceof SetupError)) throw error;
  console.error(error.message);
  return 2;
});
