import { createHash } from 'node:crypto';
import type { LoadedTls } from './tls-options.ts';

/**
 * Returns a text that is equal for two sets of TLS options only if they present the same certificate and trust
 * the same peers. Strings and bytes are compared by their current content, and callbacks by identity.
 */
export function credentialsKey({ credentials, policy }: LoadedTls): string {
  const described = describe({ ...credentials.material, ...policy });
  return createHash('sha256').update(JSON.stringify(described)).digest('hex');
}

function describe(value: unknown): unknown {
  if (typeof value !== 'function' && (typeof value !== 'object' || value === null))
    return [typeof value, String(value)];
  if (ArrayBuffer.isView(value))
    return ['bytes', Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64')];
  if (Array.isArray(value)) return ['array', value.map(describe)];
  if (Object.getPrototypeOf(value) !== Object.prototype) return ['identity', identityOf(value)];
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  fields.sort(([a], [b]) => (a < b ? -1 : 1));
  return ['fields', fields.map(([name, field]) => [name, describe(field)])];
}

function identityOf(value: object): number {
  let identity = identities.get(value);
  if (identity === undefined) {
    lastIdentity += 1;
    identity = lastIdentity;
    identities.set(value, identity);
  }
  return identity;
}

const identities = new WeakMap<object, number>();
let lastIdentity = 0;
