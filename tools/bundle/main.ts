// The second half of `npm run build`. It calls the bundler's API, whose command line would list every file.
import { readFileSync } from 'node:fs';
import { build, type Plugin, rolldown } from 'rolldown';
import { launcher, packageBundle } from './package-bundle.ts';
import { ignoreUnreachableDeclarations } from './unreachable-declarations.ts';

/** Not every browser knows `using`. */
const FOR_BROWSERS = { target: 'es2025' };

ignoreUnreachableDeclarations();

await build([
  packageBundle,
  launcher,
  // A bundled application has none of Kontiki's files, so the code of its worker and query processes travels as text.
  {
    input: 'src/service/embedded.ts',
    // The plugin runs builds of its own, which a busy machine would otherwise report as slow.
    checks: { bundlerTimings: false },
    output: { file: 'dist/src/service/embedded.js', format: 'esm' },
    plugins: [
      {
        name: 'embedded-member',
        load: embeddedScripts,
      },
    ],
  },
  // Every thread of a user's commands loads this program, so it is one file.
  {
    input: 'lab/user-tests/commands/preload/main.ts',
    platform: 'node',
    external: /^node:/,
    output: {
      file: 'dist/lab/user-tests/commands/preload/main.cjs',
      format: 'cjs',
      comments: false,
    },
  },
  // The scripts of the report viewer and the playground are each one file that is inlined into its HTML page,
  // so that the page needs no other file.
  {
    input: 'lab/reports/report/viewer/main.ts',
    platform: 'browser',
    transform: FOR_BROWSERS,
    output: { file: 'dist/lab/reports/report/viewer.js', format: 'esm', minify: true },
  },
  {
    input: 'lab/reports/playground/page/main.tsx',
    platform: 'browser',
    transform: FOR_BROWSERS,
    tsconfig: 'lab/reports/playground/page/tsconfig.json',
    moduleTypes: { '.css': 'text' },
    output: { dir: 'docs', format: 'iife', minify: true },
    plugins: [asPage('playground.html', 'Kontiki playground', ['preact'])],
  },
  // `kontiki console` serves this file.
  {
    input: 'cli/operate/console/page/main.tsx',
    platform: 'browser',
    transform: FOR_BROWSERS,
    tsconfig: 'cli/operate/console/page/tsconfig.json',
    moduleTypes: { '.css': 'text' },
    output: { dir: 'dist/bundle', format: 'iife', minify: true },
    plugins: [asPage('console.html', 'Kontiki console', ['preact', 'uplot'])],
  },
]);

async function embeddedScripts(): Promise<string> {
  const memberScript = await scriptOf('src/service/member.ts');
  const sqlScripts = {
    'dist/src/sqlite/database/query-process.js': await scriptOf('src/sqlite/database/query-process.ts'),
    'dist/src/sqlite/database/writer-process.js': await scriptOf('src/sqlite/database/writer-process.ts'),
  };
  return Object.entries({ memberScript, sqlScripts })
    .map(([name, value]) => `export const ${name} = ${JSON.stringify(value)};`)
    .join('\n');
}

/** Bundles a module and its dependencies into CommonJS text. */
async function scriptOf(input: string): Promise<string> {
  const define = { 'import.meta.url': 'process.execPath' };
  const external = [/^node:/, 'level'];
  const bundle = await rolldown({
    input,
    platform: 'node',
    external,
    transform: { define },
  });
  // Names stay, for stack traces and because an error is named after its class.
  const minify = { compress: false, mangle: false };
  const { output } = await bundle.generate({ format: 'cjs', codeSplitting: false, comments: false, minify });
  await bundle.close();
  return output[0].code;
}

/** A plugin that replaces the bundled script with a minimal HTML page that contains it, and the licences of its `packages`. */
function asPage(fileName: string, title: string, packages: readonly string[]): Plugin {
  const notices = packages.map(
    (name) =>
      `<!-- This page contains ${name}.\n\n${readFileSync(`node_modules/${name}/LICENSE`, 'utf8')}-->`,
  );
  return {
    name: 'as-page',
    generateBundle(_options, bundle) {
      for (const [name, part] of Object.entries(bundle)) {
        if (part.type !== 'chunk') continue;
        delete bundle[name];
        const script = part.code.replaceAll('</script', '<\\/script');
        const source = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${title}</title>
<link rel="icon" href="data:,">
${notices.join('\n')}
<body>
<script>${script}</script>
</html>
`;
        this.emitFile({ type: 'asset', fileName, source });
      }
    },
  };
}
