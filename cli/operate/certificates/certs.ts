import { generateKeyPairSync, type KeyObject, randomBytes, type X509Certificate } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { table } from '../../../src/tooling/table.ts';
import { type Issuer, issueCertificate } from '../../../src/transport/tcp/tls/certificate-writer.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, FileRefused, messageOf, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { integerOption } from '../../option-values.ts';
import { readCertificate, readPrivateKey } from '../../pem-file.ts';
import type { certs } from './commands.ts';
import { authorityProfile, fitsProfile, leafProfiles, memberIdProblems, type Profile } from './profiles.ts';

const AUTHORITY_DAYS = 3650;
const DAY_MS = 24 * 60 * 60 * 1000;

/** A certificate and its key. Each is null if its file does not exist. */
interface Pair {
  readonly profile: Profile;
  readonly certificatePath: string;
  readonly keyPath: string;
  readonly certificate: X509Certificate | null;
  readonly key: KeyObject | null;
}

interface Outcome extends Pair {
  readonly certificate: X509Certificate;
  /** `renewed` means a new certificate for an existing key. */
  readonly action: 'created' | 'renewed' | 'kept';
}

/** `kontiki certs`: creates the certificates and keys that a directory does not hold yet. */
export function certsCommand(args: ArgumentsOf<typeof certs>, env: CliEnvironment): ExitCode {
  const { directory } = args;
  const ids = args.members.flatMap((list) => list.split(',')).map((id) => id.trim());
  const problems = memberIdProblems(ids);
  const days = integerOption('--days', args.days, 1, AUTHORITY_DAYS, problems);
  if (problems.length > 0) return refuse(env, 'certs', problems, 'created');
  try {
    const outcomes = issueMissing(readPairs(env, directory, ids), days);
    writeNewFiles(directory, outcomes);
    env.print(args.json ? formatJson(outcomes) : formatText(outcomes));
    return exitCode.ok;
  } catch (error) {
    if (error instanceof FileRefused) return refuse(env, 'certs', error.message.split('\n'), 'created');
    env.printError(`${messageOf(error)}\nNothing was created.\n`);
    return exitCode.machineFailed;
  }
}

/**
 * Reads the existing files, those of the authority first.
 *
 * @throws FileRefused if they could not be used together with the new files.
 */
function readPairs(env: CliEnvironment, directory: string, ids: readonly string[]): Pair[] {
  if (existsSync(directory) && !statSync(directory).isDirectory()) {
    throw new FileRefused(`${directory}: found a file, expected a directory`);
  }
  const authority = readPair(env, directory, authorityProfile);
  const leaves = leafProfiles(ids).map((profile) => readPair(env, directory, profile));
  const problems = problemsOf(authority, leaves);
  if (problems.length > 0) throw new FileRefused(problems.join('\n'));
  return [authority, ...leaves];
}

function readPair(env: CliEnvironment, directory: string, profile: Profile): Pair {
  const certificatePath = join(directory, `${profile.name}.pem`);
  const keyPath = join(directory, `${profile.name}.key`);
  const certificate = existsSync(certificatePath) ? readCertificate(env, certificatePath) : null;
  const key = existsSync(keyPath) ? readPrivateKey(env, keyPath) : null;
  if (certificate !== null && !fitsProfile(certificate, profile)) {
    const owner = profile.role === 'member' ? `member ${profile.name}` : `the ${profile.role}`;
    throw new FileRefused(`${certificatePath} is not a certificate for ${owner}. Move it away.`);
  }
  if (certificate !== null && key !== null && !certificate.checkPrivateKey(key)) {
    throw new FileRefused(`${keyPath} is not the key of ${certificatePath}. Move the wrong file away.`);
  }
  return { profile, certificatePath, keyPath, certificate, key };
}

function problemsOf(authority: Pair, leaves: readonly Pair[]): string[] {
  const { certificate: ca, certificatePath, keyPath, key } = authority;
  if (ca === null) {
    const isInUse = key !== null || leaves.some(({ certificate }) => certificate !== null);
    const why = 'a new authority would not match the existing files';
    return isInUse ? [`${certificatePath} is missing, and ${why}. Put it back, or use a new directory.`] : [];
  }
  const problems = leaves
    .filter(({ certificate }) => certificate !== null && !certificate.verify(ca.publicKey))
    .map((leaf) => `${leaf.certificatePath} is not signed by ${certificatePath}. Move it away.`);
  if (hasExpired(ca))
    problems.push(`${certificatePath} has expired. Create an authority in a new directory.`);
  if (key === null && leaves.some(({ certificate }) => certificate === null)) {
    problems.push(`${keyPath} is missing, so no certificate can be signed. Put it back.`);
  }
  return problems;
}

/** @param pairs - The authority's comes first. */
function issueMissing([first, ...leaves]: readonly Pair[], days: number): Outcome[] {
  const authority = completed(first as Pair, null, AUTHORITY_DAYS);
  // Without its key, `readPairs` has made sure that no certificate is missing.
  return [authority, ...leaves.map((leaf) => completed(leaf, authority as Issuer, days))];
}

function completed(pair: Pair, issuer: Issuer | null, days: number): Outcome {
  if (pair.certificate !== null) return { ...pair, certificate: pair.certificate, action: 'kept' };
  const key = pair.key ?? generateKeyPairSync('ec', { namedCurve: 'prime256v1' }).privateKey;
  // The random part tells the authorities of two clusters apart, in messages and when both are trusted.
  const name = issuer === null ? `Kontiki authority ${randomBytes(4).toString('hex')}` : pair.profile.name;
  const validity = { validFromMs: Date.now(), validToMs: Date.now() + days * DAY_MS };
  const certificate = issueCertificate({ role: pair.profile.role, name, key, issuer, ...validity });
  return { ...pair, certificate, key, action: pair.key === null ? 'created' : 'renewed' };
}

/** Writes all new files or none. A file that has appeared in the meantime is an error, and is not replaced. */
function writeNewFiles(directory: string, outcomes: readonly Outcome[]): void {
  const isNew = mkdirSync(directory, { recursive: true }) !== undefined;
  const written: string[] = [];
  const write = (path: string, text: string, mode: number): void => {
    const handle = openSync(path, 'wx', mode);
    written.push(path);
    try {
      writeFileSync(handle, text);
      fsyncSync(handle);
    } finally {
      closeSync(handle);
    }
  };
  const ignoreFile = join(directory, '.gitignore');
  try {
    if (outcomes.some(({ action }) => action === 'created') && !existsSync(ignoreFile))
      write(ignoreFile, '*.key\n', 0o644);
    for (const { action, key, keyPath, certificate, certificatePath } of outcomes) {
      if (action === 'created' && key !== null)
        write(keyPath, String(key.export({ type: 'pkcs8', format: 'pem' })), 0o600);
      if (action !== 'kept') write(certificatePath, certificate.toString(), 0o644);
    }
  } catch (error) {
    for (const path of written) rmSync(path, { force: true });
    if (isNew && readdirSync(directory).length === 0) rmdirSync(directory);
    throw error;
  }
}

function formatText(outcomes: readonly Outcome[]): string {
  const rows = outcomes.map(({ action, certificatePath, profile, certificate }) => {
    const day = expiryOf(certificate).slice(0, 10);
    const validity = hasExpired(certificate)
      ? `EXPIRED on ${day}; to renew it, delete it and run this command again`
      : `valid until ${day}`;
    return [action, certificatePath, profile.role, validity];
  });
  return (
    `${table(rows).join('\n')}\n\nGive each member, client and admin ca.pem and its own .pem and .key files.\n` +
    'Keep ca.key off the servers and out of version control: it can sign any certificate.\n'
  );
}

function formatJson(outcomes: readonly Outcome[]): string {
  const certificates = outcomes.map(({ profile, action, certificate, certificatePath, key, keyPath }) => ({
    name: profile.name,
    role: profile.role,
    action,
    cert: certificatePath,
    key: key === null ? null : keyPath,
    validTo: expiryOf(certificate),
  }));
  return `${JSON.stringify({ certificates }, null, 2)}\n`;
}

function expiryOf({ validTo }: X509Certificate): string {
  return new Date(validTo).toISOString();
}

function hasExpired({ validTo }: X509Certificate): boolean {
  return Date.parse(validTo) <= Date.now();
}
