import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { utf8Text } from '../../platform/bytes/utf8-text.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { Revocations, type Revoked } from '../../transport/revocations.ts';
import { existingPath } from './paths.ts';
import { cleanValue, type SettingsReader } from './reader.ts';

/** Where a member finds the revoked callers. It refuses those of both places. */
export interface RevokedSetting {
  readonly entries: readonly string[];
  /** The absolute path of a file that is read again while the member runs. */
  readonly file: string | null;
}

export function findRevoked(
  reader: SettingsReader<'revoked' | 'revokedFile'>,
  problems: string[],
): RevokedSetting {
  const [given, named] = [reader.read('revoked'), reader.read('revokedFile')];
  // The option must not hide a revocation that an operator has added to the environment.
  const listed = {
    [given.source]: given.value,
    KONTIKI_REVOKED: cleanValue(reader.variables.KONTIKI_REVOKED),
  };
  const file = named.value === '' ? null : resolve(existingPath(named, reader.variables));
  const check = (source: string, read: () => string[]): void => {
    const { problem } = new Revocations(read);
    if (problem !== null) problems.push(`${source}: ${problem}`);
  };
  for (const [source, text] of Object.entries(listed)) check(source, () => entriesIn(text));
  if (file !== null) check(named.source, () => entriesInFile(file));
  return { entries: Object.values(listed).flatMap(entriesIn), file };
}

/** Returns the option `revoked` of the member's transport. */
export function revokedOption({ entries, file }: RevokedSetting): Revoked {
  return file === null ? entries : () => [...entries, ...entriesInFile(file)];
}

/** Commas and white space separate the entries, and `#` begins a comment. */
function entriesIn(text: string): string[] {
  return text.replace(/#.*/g, '').match(/[^\s,]+/g) ?? [];
}

function entriesInFile(path: string): string[] {
  try {
    return entriesIn(utf8Text(readFileSync(path)));
  } catch (cause) {
    throw new Error(`cannot read ${path}: ${messageOf(cause)}`, { cause });
  }
}
