import type { Clock } from '../platform/clock.ts';
import { emitWarning } from '../platform/warning.ts';
import type { BootstrapMember } from '../raft/message.ts';
import { TlsLinks } from '../transport/tcp/tls/tls.ts';
import { validityProblem } from '../transport/tcp/tls/tls-expiry.ts';
import type { Certificates } from '../transport/tcp/tls/tls-options.ts';

/**
 * Returns the TLS dialler of a client. A client has neither events nor a logger, so problems with its own
 * certificates become process warnings. It checks them now and for each new connection.
 */
export function clientTls(
  certificates: Certificates,
  members: readonly BootstrapMember[],
  clock: Clock,
): TlsLinks {
  certificates.onReloaded = (problem) => {
    if (problem !== null) warnOnce(problem);
    for (const status of certificates.credentials.statuses) {
      const invalid = validityProblem(status, clock.wall());
      if (invalid !== null) warnOnce(invalid.message);
    }
  };
  certificates.onReloaded(null);
  const tls = new TlsLinks(certificates, { clock });
  const ids = members.map(({ id }) => id);
  tls.knownIds = () => ids;
  return tls;
}

/** The warnings of all clients in the process, because many of them may share one certificate. */
const warned = new Set<string>();
const WARNED_MAX = 256;

function warnOnce(message: string): void {
  if (warned.has(message)) return;
  if (warned.size === WARNED_MAX) warned.clear();
  warned.add(message);
  emitWarning(`a client has a certificate problem: ${message}`);
}
