import { messageOf } from '../platform/thrown-value.ts';
import { callerOfCredential } from '../transport/tcp/tls/credential.ts';
import { aSecret, holdsCredential, type Secret, secretsIn } from '../transport/tcp/tls/secret.ts';
import type { Validity } from '../transport/tcp/tls/tls-expiry.ts';
import { warnOnce } from './client-warning.ts';

/** The current secret or credential of a client. A renewed file may be only partly written, so the last valid value stays in use. */
export class ClientSecret {
  /** Null unless the value is a credential that expires. */
  validity: Validity | null;
  #value: Secret;
  readonly #read: (() => Secret) | undefined;

  /** @param first - `aSecret` must have accepted it. */
  constructor(first: Secret, read?: () => Secret) {
    this.#value = secretsIn(first).join();
    this.validity = validityOf(first);
    this.#read = read;
  }

  /** Whether the value can expire or change. */
  get needsChecks(): boolean {
    return this.validity !== null || this.#read !== undefined;
  }

  /** Reads the value again, and returns the latest valid one. Equal values are equal strings. */
  reload(): Secret {
    if (this.#read === undefined) return this.#value;
    try {
      const value = this.#read();
      const [problem] = aSecret('secret', value);
      if (problem !== undefined) throw new Error(problem);
      // Almost any long word passes for a secret, and so does a credential that is still encoded or has lost its beginning.
      if (holdsCredential(this.#value) && !holdsCredential(value))
        throw new Error('secret: expected a credential again, as `kontiki credential` prints it');
      this.#value = secretsIn(value).join();
      this.validity = validityOf(value);
    } catch (error) {
      warnOnce(
        `a client keeps its previous credential, because it cannot use the new one: ${messageOf(error)}`,
      );
    }
    return this.#value;
  }
}

function validityOf(secret: Secret): Validity | null {
  const caller = callerOfCredential(secretsIn(secret).join());
  if (caller === null || caller.expiresAt === null) return null;
  return {
    role: 'credential',
    subject: caller.name,
    validFromMs: caller.issuedAt,
    validToMs: caller.expiresAt,
  };
}
