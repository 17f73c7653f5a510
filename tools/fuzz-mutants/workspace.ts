import { cpSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { scratchFolder } from '../../cli/scratch-folder.ts';
import { type Manifest, separateModuleOf, targetsOf } from '../bundle/entry-points.ts';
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
      withoutBundle(this.folder);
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

/** Makes the programs that tests start load the separate modules, because the bundle has no mutants. */
function withoutBundle(folder: string): void {
  const file = join(folder, 'package.json');
  const manifest: Manifest = JSON.parse(readFileSync(file, 'utf8'));
  for (const target of targetsOf(manifest)) target.default = separateModuleOf(target);
  writeFileSync(file, JSON.stringify(manifest));
  rmSync(join(folder, 'dist/bundle'), { recursive: true, force: true });
}
