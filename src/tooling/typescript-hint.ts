import { existsSync } from 'node:fs';

const USE_TSX = 'install tsx and set NODE_OPTIONS="--import tsx"';
const UNRESOLVED_FILE =
  /(?:Cannot find module|Directory import) '(.+?)' (?:is not supported .*?)?imported from /;
/** No package can have a name such as `@/counter`, `~/counter` or `$lib`. */
const UNRESOLVED_ALIAS = /Cannot find package '(@\/|[~$])/;
const SUFFIXES = ['.ts', '.tsx', '.js', '.jsx', '/index.ts', '/index.tsx', '/index.js', '/index.jsx'];

/**
 * Returns advice if an error's text shows that Node.js could not load a file that tsx can load, and otherwise
 * nothing.
 */
export function typeScriptHint(text: string): string[] {
  if (/Unknown file extension "\.[cm]?tsx"|is not supported in strip-only mode/.test(text))
    return [`Node.js only strips types, which is not enough for this file. Compile it, or ${USE_TSX}`];
  if (UNRESOLVED_ALIAS.test(text))
    return [
      `Node.js does not read the \`paths\` of tsconfig.json. Import the file by its path, or ${USE_TSX}`,
    ];
  const path = UNRESOLVED_FILE.exec(text)?.[1];
  if (path !== undefined && namesSource(path))
    return [`Node.js imports a file only by its full name. Write the file's own extension, or ${USE_TSX}`];
  return [];
}

/** Whether a bundler would find a file for an import of `path`. If not, the import is wrong, and tsx fails too. */
function namesSource(path: string): boolean {
  const candidates = [path.replace(/\.([cm]?)js$/, '.$1ts'), ...SUFFIXES.map((suffix) => path + suffix)];
  return candidates.some((candidate) => candidate !== path && existsSync(candidate));
}
