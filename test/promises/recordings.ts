import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { restoreBackup } from 'kontiki/storage';
import { type ReleaseName, releaseNames } from '../../tools/releases.ts';
import { temporaryFolder } from '../support/folders.ts';

export const fixtures = `${import.meta.dirname}/../fixtures`;

/** A folder of data that one release wrote. Its `recorded.json` describes that data. */
export class Recording {
  readonly release: ReleaseName;
  readonly folder: string;

  constructor(release: ReleaseName, name: string) {
    this.release = release;
    this.folder = join(fixtures, release, name);
  }

  /** Returns the folders with this name of `first` and of every later release. */
  static since(first: ReleaseName, name: string): Recording[] {
    return releaseNames.slice(releaseNames.indexOf(first)).map((release) => new Recording(release, name));
  }

  get recorded() {
    return JSON.parse(readFileSync(join(this.folder, 'recorded.json'), 'utf8'));
  }

  /** Returns a temporary copy of one of its directories. */
  copyOf(name: string): string {
    const copy = temporaryFolder();
    cpSync(join(this.folder, name), copy, { recursive: true });
    return copy;
  }

  /** Restores one of its backups as a cluster of the one member `n1`, and returns that member's directory. */
  async restore(name: string): Promise<string> {
    const out = join(temporaryFolder(), 'restored');
    await restoreBackup({ backup: join(this.folder, name), out, members: [{ id: 'n1', address: 'n1:1' }] });
    return join(out, 'n1');
  }
}

/** Returns the outcomes of the entries after an index. */
export const outcomesAfter = (outcomes: Record<string, unknown>, index: number): Record<string, unknown> =>
  Object.fromEntries(Object.entries(outcomes).filter(([at]) => Number(at) > index));
