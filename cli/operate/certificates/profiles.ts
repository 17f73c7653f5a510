import { randomBytes, type X509Certificate } from 'node:crypto';
import { isId } from '../../../src/common/option-checks.ts';
import { fileNameProblem } from '../../../src/platform/file-names.ts';
import { invalidOption } from '../../option-values.ts';

/** The contents of one certificate that `kontiki certs` creates. */
export interface Profile {
  /** The name of its files, without the extension. */
  readonly name: string;
  readonly role: 'authority' | 'member' | 'client' | 'admin';
  readonly subject: string;
  readonly extensions: readonly string[];
}

const LEAF = [
  'basicConstraints = critical, CA:FALSE',
  'keyUsage = critical, digitalSignature',
  'subjectKeyIdentifier = hash',
  'authorityKeyIdentifier = keyid',
];
const CLIENT = [...LEAF, 'extendedKeyUsage = clientAuth'];
const RESERVED_NAMES = ['ca', 'client', 'admin'];

export function authorityProfile(): Profile {
  return {
    name: 'ca',
    role: 'authority',
    // The random part tells the authorities of two clusters apart, in messages and when both are trusted.
    subject: `/CN=Kontiki authority ${randomBytes(4).toString('hex')}`,
    extensions: [
      'basicConstraints = critical, CA:TRUE, pathlen:0',
      'keyUsage = critical, keyCertSign, cRLSign',
      'subjectKeyIdentifier = hash',
    ],
  };
}

/** @param ids - Member ids that `memberIdProblems` accepts. */
export function leafProfiles(ids: readonly string[]): Profile[] {
  return [
    ...ids.map(
      (id): Profile => ({
        name: id,
        role: 'member',
        subject: `/CN=${id}`,
        extensions: [...LEAF, 'extendedKeyUsage = serverAuth, clientAuth', `subjectAltName = DNS:${id}`],
      }),
    ),
    { name: 'client', role: 'client', subject: '/CN=client', extensions: CLIENT },
    { name: 'admin', role: 'admin', subject: '/OU=kontiki-admin/CN=admin', extensions: CLIENT },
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

/**
 * Returns why these ids cannot have certificates. A valid id has no character with a meaning in a path, a
 * subject or OpenSSL's configuration, so it needs no escaping there.
 */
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
