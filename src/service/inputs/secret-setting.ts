import { existsSync } from 'node:fs';
import { messageOf } from '../../platform/thrown-value.ts';
import { aSecret, type Secret } from '../../transport/tcp/tls/secret.ts';
import { existingPath } from './paths.ts';
import type { Found, SettingsReader } from './reader.ts';

export interface FoundSecret {
  readonly secret: Secret;
  readonly source: string;
  /** The file that it was read from. */
  readonly path?: string;
}

/**
 * Reads the secret from its option or `KONTIKI_SECRET`, or else from the file that `KONTIKI_SECRET_FILE` names. No problem shows
 * the path, because a user may have put the secret itself there.
 *
 * @param readText - Throws if it cannot read the file.
 * @param otherFile - Counts only if there is none of those settings.
 */
export function findSecret(
  reader: SettingsReader<'secret' | 'secretFile'>,
  problems: string[],
  readText: (path: string) => string,
  otherFile?: Found,
): FoundSecret | null {
  const checked = (secret: Secret, source: string): FoundSecret => {
    problems.push(...aSecret(source, secret));
    return { secret, source };
  };
  const [given, namedFile] = [reader.read('secret'), reader.read('secretFile')];
  // A long path would pass as a secret that anyone can guess. Only a value with a separator is shown to the file system.
  if (/[/\\]/.test(given.value) && existsSync(existingPath(given, reader.variables))) {
    problems.push(
      `${given.source}: expected the secret itself, found a path; set KONTIKI_SECRET_FILE to it instead`,
    );
    return { secret: '', source: given.source };
  }
  if (given.source === 'secret') return checked(given.literal, given.source);
  if (given.literal !== '' && namedFile.value !== '')
    problems.push(`${given.source}: ${namedFile.source} is set too; use one of them`);
  // A value that looks like a comment was meant as a secret, and must not leave the member without one.
  if (given.literal !== '') return checked(given.value, given.source);
  const file =
    namedFile.value === '' ? otherFile : { ...namedFile, value: existingPath(namedFile, reader.variables) };
  if (file === undefined) return null;
  try {
    return { ...checked(readText(file.value), file.source), path: file.value };
  } catch (error) {
    const why = messageOf(error).replaceAll(file.value, 'FILE');
    problems.push(`${file.source}: cannot read the secret from its file: ${why}`);
    return { secret: '', source: file.source };
  }
}
