import { aCallerName, aGrantList, type CredentialOptions } from '../../../src/client/credential.ts';
import { assertOptions } from '../../../src/common/option-checks.ts';
import type { NamedCaller } from '../../../src/platform/grants.ts';
import { type OptionTable, required } from '../../../src/raft/option-validation.ts';

/** The name and the grants of a simulated credential, which neither expires nor can be revoked. */
export type SimulatedCredential = Pick<CredentialOptions, 'name' | 'allow'>;

const credentialOptions: OptionTable<SimulatedCredential> = {
  name: required(aCallerName),
  allow: required(aGrantList),
};

/** @throws InvalidOptions */
export function namedCallerOf(credential: SimulatedCredential): NamedCaller {
  assertOptions(credential, credentialOptions);
  return { name: credential.name, grants: [...credential.allow], issuedAt: 0, expiresAt: null };
}
