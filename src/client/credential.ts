import { assertOptions } from '../common/option-checks.ts';
import { CALLER_NAME, GRANT_FORMS, hasLeftOver, isGrant } from '../platform/grants.ts';
import { nodeClock } from '../platform/system/node-clock.ts';
import { anInteger, expecting, formatValue, type OptionTable, required } from '../raft/option-validation.ts';
import { aClusterSecret, credentialFor } from '../transport/tcp/tls/secret.ts';

export interface CredentialOptions {
  /** The cluster's secret. Of several, the first signs, and the caller trusts the members of all. */
  readonly secret: string | readonly string[];
  /** Handlers and logs see this name. Credentials with one name share their leases and idempotency keys. */
  readonly name: string;
  /** The grants, such as `call:claim` or `read:flags/*`. See docs/reference/credentials.md. */
  readonly allow: readonly string[];
  /** Default: the credential does not expire. */
  readonly validForMs?: number | undefined;
}

/** The grants travel in a certificate, and the credential must fit into an environment variable. */
const GRANTS_BYTES_MAX = 8000;
/** About 139 years. */
export const VALID_FOR_MS_MAX = 2 ** 42;

/** Returns the problems with a list of grants. */
export function aGrantList(option: string, grants: unknown): string[] {
  if (!Array.isArray(grants) || grants.length === 0)
    return [`${option}: expected a list of at least one grant`];
  const problems = [...grants].flatMap((grant) => aGrant(option, grant));
  if (problems.length > 0) return problems;
  if (Buffer.byteLength(JSON.stringify(grants)) <= GRANTS_BYTES_MAX) return [];
  return [
    `${option}: the grants may have at most ${GRANTS_BYTES_MAX} bytes in all; cover several names with a prefix and *`,
  ];
}

function aGrant(option: string, grant: unknown): string[] {
  const found = formatValue(grant);
  if (typeof grant === 'string' && hasLeftOver(grant))
    return [
      `${option}: expected one grant, found ${found}; give each separately, without a comma or a space around its name`,
    ];
  return isGrant(grant) ? [] : [`${option}: expected ${GRANT_FORMS}, found ${found}`];
}

export const aCallerName = expecting(
  'a letter and up to 63 more letters, digits, "_" or "-"',
  (name) => typeof name === 'string' && CALLER_NAME.test(name),
);

const credentialOptions: OptionTable<CredentialOptions> = {
  secret: required(aClusterSecret),
  name: required(aCallerName),
  allow: required(aGrantList),
  validForMs: anInteger(1, VALID_FOR_MS_MAX),
};

/**
 * Resolves with a credential, which a client gives in place of the secret. It needs no connection to the cluster.
 *
 * @throws InvalidOptions
 */
export async function createCredential(options: CredentialOptions): Promise<string> {
  assertOptions(options, credentialOptions);
  const { secret, name, allow, validForMs } = options;
  const issuedAt = nodeClock().wall();
  const expiresAt = validForMs === undefined ? null : issuedAt + validForMs;
  return credentialFor(secret, { name, grants: [...allow], issuedAt, expiresAt });
}
