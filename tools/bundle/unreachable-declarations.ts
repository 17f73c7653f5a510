// The compiler writes a declaration for every module, but a user's compiler reads only those that the entry points import. The
// others stay in `dist`, because an incremental build would not write them again, and are only kept out of the package.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';
import { targetsOf } from './entry-points.ts';

/** npm ignores an `.npmignore` at the root of a package that has `files`, but obeys one in a folder. */
const FOLDERS = ['dist/src', 'dist/lab'];
const RELATIVE_IMPORT = /\b(?:from|import)\s*\(?['"](\.\.?\/[^'"]+)\.[jt]s['"]/g;

/** Writes the `.npmignore` files that leave out the declarations which `exports` cannot reach. */
export function ignoreUnreachableDeclarations(): void {
  const reachable = [...reachableDeclarations()].sort();
  for (const folder of FOLDERS) {
    const kept = reachable.filter((file) => file.startsWith(`${folder}/`));
    const rules = ['*.d.ts', ...kept.map((file) => `!${file.slice(folder.length)}`)];
    writeFileSync(`${folder}/.npmignore`, `${rules.join('\n')}\n`);
  }
}

function reachableDeclarations(): Set<string> {
  const files = new Set<string>(targetsOf().map(({ types }) => posix.normalize(types)));
  // The loop also visits the files that it adds.
  for (const file of files)
    for (const [, source] of readFileSync(file, 'utf8').matchAll(RELATIVE_IMPORT)) {
      const imported = posix.join(posix.dirname(file), `${source}.d.ts`);
      // An example in a comment can import a file of the user's.
      if (existsSync(imported)) files.add(imported);
    }
  return files;
}
