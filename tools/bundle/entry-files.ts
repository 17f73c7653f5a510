import type { Plugin } from 'rolldown';
import { specifierOf, type WrappedEntryPoint, wrappedEntryPoints } from './entry-points.ts';
import { FAST_CHECK_FILE } from './shared-fast-check.ts';

/** A plugin that writes the two small ES modules through which each entry point reaches the bundle. */
export const entryFiles: Plugin = {
  name: 'entry-files',
  generateBundle(_options, bundle) {
    for (const entry of wrappedEntryPoints) {
      const chunk = bundle[entry.bundle];
      if (chunk?.type !== 'chunk') throw new Error(`the bundle has no file ${entry.bundle}`);
      this.emitFile({ type: 'asset', fileName: entry.wrapper, source: wrapperOf(entry, chunk.exports) });
      this.emitFile({ type: 'asset', fileName: entry.selector, source: selectorOf(entry) });
    }
  },
};

/** Node.js loads the wrapper. It lists the names, because `export *` would add `module.exports` to them. */
function wrapperOf({ separate, bundle, wrapper }: WrappedEntryPoint, names: readonly string[]): string {
  const first = separate === 'lab/index.js' ? ['lab/support/named-imports.js', FAST_CHECK_FILE] : [];
  return [
    ...first.map((file) => `import '${specifierOf(file, wrapper)}';\n`),
    `export { ${names.join(', ')} } from '${specifierOf(bundle, wrapper)}';\n`,
  ].join('');
}

/**
 * Tools that resolve packages for Node.js find the selector. Vitest hands it to Node.js, for which `#form` is the bundle.
 * A bundler resolves `#form` itself, to the separate modules. A tool that traces the files of a deployment does so too,
 * although Node.js will load the wrapper, so the selector also names that file: Turbopack follows `require.resolve`, and
 * `@vercel/nft` follows `new URL`.
 */
function selectorOf({ separate, wrapper, selector }: WrappedEntryPoint): string {
  const traced = specifierOf(wrapper, selector);
  return `import { createRequire } from 'node:module';

export * from '#form/${separate.replace(/\.js$/, '')}';

// Nothing calls this function. It makes a tool that traces the files of a deployment include the form that Node.js loads.
function traced() {
  const require = createRequire(import.meta.url);
  return [require.resolve('${traced}'), new URL('${traced}', import.meta.url)];
}
`;
}
