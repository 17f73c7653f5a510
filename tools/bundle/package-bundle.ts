// The bundle that users load in place of the separate modules. See
// docs/internals/decisions/0034-node-loads-a-bundle.md.
import { existsSync, readdirSync } from 'node:fs';
import { posix, relative } from 'node:path';
import type { BuildOptions, Plugin } from 'rolldown';
import { chunksByLoad } from './chunks.ts';
import { separateModuleOf, targetsOf } from './entry-points.ts';
import { staleChunks } from './stale-chunks.ts';

/** The modules that are started by their path, through `src/platform/system/node-bundle.ts`. */
const PROGRAMS = [
  'src/service/member.js',
  'src/sqlite/database/query-process.js',
  'src/sqlite/database/writer-process.js',
  'cli/run-in-process.js',
  'cli/lab/scenarios/run-thread.js',
  'cli/lab/scenarios/machine-search-program.js',
  'lab/kontiki-tests/fuzz/worker.js',
  'lab/user-tests/commands/preload/agent.js',
  'lab/worlds/world/processes/guardian-program.js',
  'lab/worlds/world/processes/lock-program.js',
  'lab/worlds/world/processes/proxies-program.js',
  'lab/worlds/world/processes/replica-program.js',
  ...readdirSync('lab/scenarios/features')
    .map((feature) => `lab/scenarios/features/${feature}/in-replica.js`)
    .filter((file) => existsSync(sourceOf(file))),
];
/** `kontiki/browser` is not among them, because a page must be able to load it as one module. */
const ENTRY_POINTS = targetsOf().filter((target) => target.default !== separateModuleOf(target));
/** The helper that replaces `using` comes with the bundler, and is no dependency of the package. */
const PACKAGES = /^(node:|@(?!oxc-project\/)|[\w-]+(\/|$))/;

/** One build has all entry points and programs, so that they share their chunks, and so their classes. */
export const packageBundle: BuildOptions = {
  input: Object.fromEntries([
    ...ENTRY_POINTS.map((target) => [
      inDist(target.default).replace(/\.js$/, ''),
      sourceOf(inDist(separateModuleOf(target))),
    ]),
    ...PROGRAMS.map((file) => [`bundle/${file.replace(/\.js$/, '')}`, sourceOf(file)]),
  ]),
  platform: 'node',
  external: PACKAGES,
  // The file tracer of `next build --webpack` cannot parse `using`, and silently leaves out the imports of such a file.
  transform: { target: 'es2025' },
  preserveEntrySignatures: 'allow-extension',
  checks: { bundlerTimings: false },
  plugins: [separateUrls(), separateMemberScript(), staleChunks],
  output: {
    dir: 'dist',
    format: 'esm',
    entryFileNames: '[name].js',
    chunkFileNames: 'bundle/shared/[name].js',
    codeSplitting: { groups: [chunksByLoad()] },
    // A stack trace leads to the source through the names, and through the comment that marks each module. The default
    // minification removes that comment together with an unused first statement.
    keepNames: true,
    minify: false,
    comments: false,
  },
};

/** The `kontiki` command is a file of its own, because it must enable the compile cache before it loads the bundle. */
export const launcher: BuildOptions = {
  input: { 'cli/main': 'cli/main.ts' },
  platform: 'node',
  external: PACKAGES,
  checks: { bundlerTimings: false },
  plugins: [separateUrls()],
  output: { dir: 'dist', format: 'esm', comments: false },
};

function inDist(path: string): string {
  return posix.relative('dist', path);
}

/** Returns the specifier with which one file of `dist` imports another. */
function specifierOf(file: string, importer: string): string {
  return posix.relative(posix.dirname(importer), file).replace(/^(?!\.)/, './');
}

function sourceOf(built: string): string {
  return `./${built.replace(/\.js$/, '.ts')}`;
}

/** A plugin that makes `import.meta.url` the URL of the separate module, so that relative paths work in both forms. */
function separateUrls(): Plugin {
  return {
    name: 'separate-urls',
    transform: {
      filter: { code: 'import.meta.url' },
      handler(code, id) {
        const built = relative('.', id).replaceAll('\\', '/').replace(/\.ts$/, '.js');
        return code.replaceAll('import.meta.url', `SEPARATE_URL("${built}")`);
      },
    },
    renderChunk: {
      filter: { code: 'SEPARATE_URL(' },
      handler: (code, { fileName }) =>
        // A bundler would take `new URL(literal, import.meta.url)` for an asset.
        code.replace(
          /SEPARATE_URL\("(.+?)"\)/g,
          (_, built: string) => `URL.parse("${specifierOf(built, fileName)}", import.meta.url).href`,
        ),
    },
  };
}

/**
 * A plugin that leaves the embedded scripts in a file of their own. The bundle needs them only inside an
 * application's bundle.
 */
function separateMemberScript(): Plugin {
  const file = 'src/service/embedded.js';
  return {
    name: 'separate-member-script',
    resolveId: {
      filter: { id: /\/embedded\.ts$/ },
      handler: () => ({ id: `dist:${file}`, external: true }),
    },
    renderChunk: {
      filter: { code: `dist:${file}` },
      handler: (code, { fileName }) => code.replace(`dist:${file}`, specifierOf(file, fileName)),
    },
  };
}
