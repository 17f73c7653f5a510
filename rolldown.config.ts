import { defineConfig, type Plugin } from 'rolldown';

/**
 * Bundles the scripts of the report viewer and the playground. Each is one file that is inlined into its HTML
 * page, so that the page needs no other file.
 */
export default defineConfig([
  {
    input: 'lab/report/viewer/main.ts',
    platform: 'browser',
    output: { file: 'dist/lab/report/viewer.js', format: 'esm', minify: true },
  },
  {
    input: 'lab/playground/page/main.tsx',
    platform: 'browser',
    tsconfig: 'lab/playground/page/tsconfig.json',
    moduleTypes: { '.css': 'text' },
    output: { dir: 'docs', format: 'iife', minify: true },
    plugins: [asPage('playground.html', 'Kontiki playground')],
  },
]);

/** A plugin that replaces the bundled script with a minimal HTML page that contains it. */
function asPage(fileName: string, title: string): Plugin {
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
<body>
<script>${script}</script>
</html>
`;
        this.emitFile({ type: 'asset', fileName, source });
      }
    },
  };
}
