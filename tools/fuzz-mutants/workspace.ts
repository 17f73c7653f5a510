import { cpSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { scratchFolder } from '../../cli/scratch-folder.ts';
import type { GeneratedMutant } from './generate.ts';
import { withSwitches } from './switches.ts';

/**
 * A copy of the built repository that contains the given mutants, each behind a switch. The original can be
 * edited meanwhile.
 */
export class Workspace {
  readonly folder: string;

  constructor(repository: string, mutants: readonly GeneratedMutant[]) {
    this.folder = scratchFolder(join(repository, '.kontiki'), 'workspace-', 'a copy of the repository');
    try {
      for (const name of readdirSync(repository)) {
        const [from, to] = [join(repository, name), join(this.folder, name)];
        // The compatibility tests build the releases from the Git history.
        if (name === 'node_modules' || name === '.git') symlinkSync(from, to, 'junction');
        else if (name !== '.kontiki') cpSync(from, to, { recursive: true });
      }
      withoutBundle(join(this.folder, 'package.json'));
      for (const path of new Set(mutants.map((mutant) => mutant.path))) {
        const file = join(this.folder, 'dist', path.replace(/\.ts$/, '.js'));
        const own = mutants.filter((mutant) => mutant.path === path);
        writeFileSync(file, withSwitches(readFileSync(file, 'utf8'), own));
      }
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Makes `kontiki` resolve to the separate modules in the programs that tests start, because the bundle has no mutants. */
function withoutBundle(manifest: string): void {
  const reviver = (key: string, value: unknown): unknown => (key === 'node-addons' ? undefined : value);
  writeFileSync(manifest, JSON.stringify(JSON.parse(readFileSync(manifest, 'utf8'), reviver)));
}
