import { cpSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { scratchFolder } from '../../lab/cli/scratch-folder.ts';
import { applyMutant, type GeneratedMutant } from './generate.ts';

/** A copy of the built repository in which mutants are planted, so that the original can be edited meanwhile. */
export class Workspace {
  readonly folder: string;

  constructor(repository: string) {
    this.folder = scratchFolder(join(repository, '.kontiki'), 'workspace-', 'a copy of the repository');
    try {
      for (const name of readdirSync(repository)) {
        const [from, to] = [join(repository, name), join(this.folder, name)];
        // The compatibility tests build the releases from the Git history.
        if (name === 'node_modules' || name === '.git') symlinkSync(from, to, 'junction');
        else if (name !== '.kontiki') cpSync(from, to, { recursive: true });
      }
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  /** Runs `work` while the mutant is planted in the copy's build. */
  async withMutant<T>(mutant: GeneratedMutant, work: () => Promise<T>): Promise<T> {
    const file = join(this.folder, 'dist', mutant.path.replace(/\.ts$/, '.js'));
    const original = readFileSync(file, 'utf8');
    try {
      writeFileSync(file, applyMutant(original, mutant));
      return await work();
    } finally {
      writeFileSync(file, original);
    }
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
