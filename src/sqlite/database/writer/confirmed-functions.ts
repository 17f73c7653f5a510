import { join } from 'node:path';
import type { Disk } from '../../../platform/disk.ts';
import { readWholeFile } from '../../../storage/disk/format/record.ts';
import { replaceFile } from '../../files/state-directory.ts';
import { DATE_RULES } from '../../rules/changed-dates.ts';
import type { FunctionNames } from './bytecode.ts';

/** The SQL functions of this member, and a file of those that it has confirmed as shared. See `SharedFunctions`. */
export class ConfirmedFunctions {
  all: readonly string[] = [];
  unconfirmed: readonly string[] = [];
  /** The confirmed functions that the driver no longer defines. The file marks them with a minus sign. */
  lost: readonly string[] = [];
  /** Resolves when the file is written. If that fails, the next review writes it again. */
  saved: Promise<void> = Promise.resolve();
  readonly #disk: Disk;
  readonly #path: string;
  #own: readonly string[] = [];
  /** The text that the file has once `saved` resolves, if it is known. */
  #stored: string | undefined;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#path = join(directory, 'functions.txt');
  }

  /** @param hasEntries - Without the file, such a database comes from 0.3.0, where all its functions were in use. */
  async open({ all, own }: FunctionNames, hasEntries: boolean): Promise<void> {
    const stored = (await readWholeFile(this.#disk, this.#path))?.toString();
    const confirmed = stored?.split('\n') ?? (hasEntries ? own : []);
    this.all = all;
    this.#own = own;
    this.unconfirmed = own.filter((name) => !confirmed.includes(name));
    this.lost = confirmed
      .map((line) => line.replace(/^-/, ''))
      .filter((name) => name !== '' && !own.includes(name));
    this.#stored = stored;
    this.#save();
  }

  /**
   * Only date rules lose their confirmation. A member that has lost a user's function stops at the command instead of
   * diverging, and needs the name in its file for that (`lost-functions.ts`).
   */
  review(isLacking: (name: string) => boolean): void {
    const isOpen = (name: string): boolean => this.unconfirmed.includes(name) || DATE_RULES.includes(name);
    this.unconfirmed = this.#own.filter((name) => isOpen(name) && isLacking(name));
    this.#save();
  }

  #save(): void {
    const text = this.#text;
    if (text === this.#stored) return;
    this.#stored = text;
    this.saved = this.saved
      .then(() => replaceFile(this.#disk, this.#path, text))
      .catch(() => {
        this.#stored = undefined;
      });
  }

  get #text(): string {
    const confirmed = this.#own.filter((name) => !this.unconfirmed.includes(name));
    return [...confirmed, ...this.lost.map((name) => `-${name}`)].join('\n');
  }
}
