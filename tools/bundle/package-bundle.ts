// The bundle that Node.js and Jest load in place of the separate modules. See
// docs/internals/decisions/0034-node-loads-a-bundle.md.
import { existsSync, readdirSync } from 'node:fs';
import { relative } from 'node:path';
import type { BuildOptions, Plugin } from 'rolldown';
import { entryFiles } from './entry-files.ts';
import { entryPoints, specifierOf } from './entry-points.ts';
import { INLINED_PACKAGE, inlinedLicence } from './inlined-package.ts';
import { sharedFastCheck } from './shared-fast-check.ts';
import { staleChunks } from './stale-chunks.ts';

/** The modules that are started by their path, through `src/platform/system/node-bundle.ts`. */
const PROGRAMS = [
  'src/service/member.js',
  'src/sqlite/database/query-process.js',
  'src/sqlite/database/writer-process.js',
  'cli/run-in-process.js',
  'cli/lab/scenarios/run-thread.js',
  'cli/lab/scenarios/machine-search-program.js',
  'lab/commands/preload/agent.js',
  'lab/world/processes/replica-program.js',
  ...readdirSync('lab/features')
    .map((feature) => `lab/features/${feature}/in-replica.js`)
    .filter((file) => existsSync(sourceOf(file))),
];
const PACKAGES = new RegExp(`^(?!${INLINED_PACKAGE}$)(node:|@|[\\w-]+(/|$))`);

/** One build has all entry points and programs, so that they share their chunks, and so their classes. */
export const packageBundle: BuildOptions = {
  input: Object.fromEntries([
    ...entryPoints.map(({ bundle, separate }) => [bundle.replace(/\.cjs$/, ''), sourceOf(separate)]),
    ...PROGRAMS.map((file) => [`cjs/${file.replace(/\.js$/, '')}`, sourceOf(file)]),
  ]),
  platform: 'node',
  external: PACKAGES,
  transform: { target: 'es2025', define: { IS_BUNDLE: 'true' } },
  checks: { bundlerTimings: false },
  plugins: [
    separateUrls(),
    requiredPackages(),
    separateMemberScript(),
    sharedFastCheck,
    inlinedLicence,
    entryFiles,
    staleChunks,
  ],
  output: {
    dir: 'dist',
    format: 'cjs',
    entryFileNames: '[name].cjs',
    chunkFileNames: 'cjs/shared/[name].cjs',
    // The sources are ES modules, which are always strict.
    strict: true,
    // A stack trace leads to the source through the names, and through the comment that marks each module. The default
    // minification removes that comment together with an unused first statement.
    keepNames: true,
    minify: false,
    comments: false,
  },
};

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
        code.replace(/SEPARATE_URL\("(.+?)"\)/g, (_, built: string) => {
          const path = `require("node:path").join(__dirname, "${specifierOf(built, fileName)}")`;
          return `require("node:url").pathToFileURL(${path}).href`;
        }),
    },
  };
}

/**
 * A plugin that loads a package on demand with `require`, because Jest refuses `import()` unless it runs with an
 * experimental flag. The import of a computed URL, such as that of a user's module, stays as it is.
 */
function requiredPackages(): Plugin {
  const imported = /\bimport\(("[\w@][\w/-]*")\)/g;
  return {
    name: 'required-packages',
    renderChunk: {
      filter: { code: imported },
      handler: (code) => code.replace(imported, 'Promise.resolve().then(() => require($1))'),
    },
  };
}

/**
 * A plugin that takes the worker's script from the separate modules. The bundle needs it only inside an application's
 * bundle. `bun build --target=node` makes such a one, because it resolves packages exactly as Node.js does.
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
