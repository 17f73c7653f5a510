import { readFileSync } from 'node:fs';
import type { TlsOptions } from '../../src/transport/tcp/tls/tls-options.ts';

const read = (name: string) => readFileSync(new URL(`../fixtures/tls/${name}`, import.meta.url));

type Holder = 'n1' | 'n2' | 'n3' | 'client';

/** Loads a test certificate. `stranger` claims to be n2, but is signed by a different authority. */
export function certificateOf(
  name: Holder | `${Holder}-renewed` | 'stranger' | 'strange-client' | 'expired',
): TlsOptions {
  const ca = read(name.startsWith('strange') ? 'other-ca.pem' : 'ca.pem');
  return { key: read(`${name}.key`), cert: read(`${name}.pem`), ca };
}
