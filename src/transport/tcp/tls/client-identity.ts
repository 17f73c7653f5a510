import type { Socket } from 'node:net';
import { type PeerCertificate, TLSSocket } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../platform/clock.ts';
import type { ClientIdentity, IdentifyClient } from '../../client-channel.ts';
import type { TlsLinks } from './tls.ts';
import { adminProblem } from './tls-verification.ts';

/**
 * Returns the function that identifies the client on an accepted connection. A connection can outlive the rights of
 * its certificate, so the function reads the `tls` option again each time.
 *
 * @param disconnect - Called if only a new handshake can show whether the certificate is still trusted.
 */
export function clientIdentifier(
  socket: Socket,
  address: string,
  { tls, clock }: { readonly tls: TlsLinks | null; readonly clock: Clock },
  disconnect: (reason: string) => void,
): IdentifyClient {
  if (tls === null || !(socket instanceof TLSSocket))
    return (): ClientIdentity => ({ address, certificate: null });
  const certificate = socket.getPeerCertificate();
  const verifiedWith = tls.credentialsOf(socket)?.material.ca;
  return () => {
    const { policy, credentials } = tls.certificates.reload();
    const problem = adminProblem(policy, certificate, clock.wall());
    if (problem === null && !isDeepStrictEqual(verifiedWith, credentials.material.ca)) {
      disconnect('the trusted authorities have changed: connect again');
      return null;
    }
    return { address, certificate: { subject: subjectOf(certificate), adminProblem: problem } };
  };
}

function subjectOf({ subject, subjectaltname = '' }: PeerCertificate): string {
  const fields = Object.entries(subject ?? {}).flatMap(([name, values]) =>
    [values].flat().map((value) => `${name}=${value}`),
  );
  return fields.join(', ') || subjectaltname;
}
