import type { Clock } from '../platform/clock.ts';
import type { BootstrapMember } from '../raft/message.ts';
import { TlsLinks } from '../transport/tcp/tls/tls.ts';
import { validityProblem } from '../transport/tcp/tls/tls-expiry.ts';
import type { Certificates } from '../transport/tcp/tls/tls-options.ts';
import { warnOnce } from './client-warning.ts';

/** Returns the TLS dialler of a client. It warns of problems with its own certificates, now and for each new connection. */
export function clientTls(
  certificates: Certificates,
  members: readonly BootstrapMember[],
  clock: Clock,
): TlsLinks {
  certificates.onReloaded = (problem) => {
    if (problem !== null) warn(problem);
    for (const status of certificates.credentials.statuses) {
      const invalid = validityProblem(status, clock.wall());
      if (invalid !== null) warn(invalid.message);
    }
  };
  certificates.onReloaded(null);
  const tls = new TlsLinks(certificates, { clock });
  const ids = members.map(({ id }) => id);
  tls.knownIds = () => ids;
  return tls;
}

const warn = (problem: string): void => warnOnce(`a client has a certificate problem: ${problem}`);
