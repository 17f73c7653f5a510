import type { X509Certificate } from 'node:crypto';
import { isId } from '../../../src/common/option-checks.ts';
import { fileNameProblem } from '../../../src/platform/file-names.ts';
import { invalidOption } from '../../option-values.ts';

/** The contents of one certificate that `kontiki certs` creates. */
export interface Profile {
  /** The name of its files, without the extension. */
  readonly name: string;
  readonly role: 'authority' | 'member' | 'client' | 'admin';
}

const RESERVED_NAMES = ['ca', 'client', 'admin'];

export const authorityProfile: Profile = { name: 'ca', role: 'authority' };

/** @param ids - Member ids that `memberIdProblems` accepts. */
export function leafProfiles(ids: readonly string[]): Profile[] {
  return [
    ...ids.map((id): Profile => ({ name: id, role: 'member' })),
    { name: 'client', role: 'client' },
    { name: 'admin', role: 'admin' },
  ];
}

/** Whether an existing certificate has the name or flag that the profile's role requires. */
export function fitsProfile(certificate: X509Certificate, { name, role }: Profile): boolean {
  if (role === 'authority') return certificate.ca;
  const names = (certificate.subjectAltName ?? '').split(', ').filter((one) => one.startsWith('DNS:'));
  if (role === 'member') return names.includes(`DNS:${name}`);
  const isAdmin = (certificate.subject ?? '').split('\n').includes('OU=kontiki-admin');
  return names.length === 0 && isAdmin === (role === 'admin');
}

/** Returns why these ids cannot have certificates. A valid id has no character with a meaning in a path. */
export function memberIdProblems(ids: readonly string[]): string[] {
  // Case is ignored, because some file systems ignore it, and so does the matching of DNS names.
  const folded = ids.map((id) => id.toLowerCase());
  return ids.flatMap((id, position) => {
    if (!isId(id) || /^\.+$/.test(id)) {
      return invalidOption('--members', id, 'an id of 1 to 64 characters of A-Z a-z 0-9 . _ -');
    }
    const name = id.toLowerCase();
    if (RESERVED_NAMES.includes(name)) {
      return `--members: ${id} cannot be used, because ${name}.pem and ${name}.key have another purpose`;
    }
    if (folded.indexOf(name) < position) return `--members: ${id} is listed twice, ignoring case`;
    const problem = fileNameProblem(`${id}.pem`);
    return problem === null ? [] : `--members: ${id} cannot name its files, because ${problem}`;
  });
}
