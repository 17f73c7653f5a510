import { join } from 'node:path';
import type { Disk } from '../../../platform/disk.ts';
import { readWholeFile } from '../../../storage/disk/format/record.ts';
import { replaceFile } from '../../files/state-directory.ts';
import { DATE_RULES } from '../../rules/changed-dates.ts';
import type { FunctionNames } from './bytecode.ts';

/** The SQL functions of this member, and a file of those that it has seen every member report. See `SharedFunctions`. */
export class ConfirmedFunctions {
  all: readonly string[] = [];
  unconfirmed: readonly string[] = [];
  /** The confirmed functions that the driver no longer defines. The file marks them with a minus sign. */
  lost: readonly string[] = [];
  /** Resolves when the file is written. If that fails, a restart begins with the file's earlier list. */
  saved: Promise<void> = Promise.resolve();
  readonly #disk: Disk;
  readonly #path: string;
  #own: readonly string[] = [];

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
    if (stored !== this.#text) this.#save();
  }

  confirm(names: readonly string[]): void {
    this.unconfirmed = this.unconfirmed.filter((name) => !names.includes(name));
    this.#save();
  }

  /**
   * Withdraws only date rules. A member that has lost a user's function stops at the command instead of diverging, and
   * needs the name in its file for that (`lost-functions.ts`).
   */
  withdraw(lacking: readonly string[]): void {
    const names = DATE_RULES.filter((name) => lacking.includes(name) && !this.unconfirmed.includes(name));
    if (names.length === 0) return;
    this.unconfirmed = [...this.unconfirmed, ...names];
    this.#save();
  }

  #save(): void {
    this.saved = this.saved.then(() => replaceFile(this.#disk, this.#path, this.#text)).catch(() => {});
  }

  get #text(): string {
    const confirmed = this.#own.filter((name) => !this.unconfirmed.includes(name));
    return [...confirmed, ...this.lost.map((name) => `-${name}`)].join('\n');
  }
}
