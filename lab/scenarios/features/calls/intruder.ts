import { AdminServers, resultOf } from '../../../../src/client/admin/admin-servers.ts';
import { CallScope } from '../../../../src/client/admin/call-scope.ts';
import type { AdminOptions } from '../../../../src/client/index.ts';
import { clientSettings } from '../../../../src/client/options.ts';
import { AdminFailed, AdminRefused } from '../../../../src/common/admin/errors.ts';
import { ADMIN_CHANNEL } from '../../../../src/common/admin/protocol.ts';
import type { ServeAdmin } from '../../../../src/node/admin/admin-option.ts';
import type { ClientIdentity, Dial } from '../../../../src/transport/client-channel.ts';
import type { Transport } from '../../../../src/transport/contract.ts';

/** The simulator has no TLS. A caller on this channel reaches the admin API as if it had a client's certificate. */
const INTRUDER_CHANNEL = 'lab.intruder';
const INTRUDER: ClientIdentity = {
  address: 'intruder',
  certificate: { subject: 'CN=intruder', adminProblem: 'the certificate has no admin right' },
};

/** Prepares a transport for the intruder, and returns the option that serves the admin API on it. */
export function serveAdminOn(transport: Transport): { readonly serveAdmin: ServeAdmin } {
  const serve = transport.serveClients?.bind(transport);
  transport.serveClients = (group, accept) => {
    serve?.(group, accept);
    if (group === ADMIN_CHANNEL) serve?.(INTRUDER_CHANNEL, (channel) => accept(channel, () => INTRUDER));
  };
  return { serveAdmin: { insecure: true } };
}

/**
 * Calls an operation on the first member without the admin right. Returns what that revealed, or null.
 * `onRefused` is called if the member refused the call, which may otherwise have been lost.
 */
export async function intrude(
  options: AdminOptions,
  operation: string,
  timeoutMs: number,
  onRefused: () => void,
): Promise<string | null> {
  const settings = clientSettings(options);
  const dial: Dial = (to, _hello, owner) => settings.dial(to, { group: INTRUDER_CHANNEL }, owner);
  const servers = new AdminServers({ ...settings, dial });
  const scope = new CallScope(settings.clock, { timeoutMs });
  let values = 0;
  try {
    for (const member of settings.members.slice(0, 1)) {
      const exchange = servers.start(member, { operation, group: settings.group }, scope);
      await resultOf(exchange.read(), () => (values += 1));
    }
    return 'a result';
  } catch (error) {
    if (values > 0) return `${values} messages`;
    const isRefusal = error instanceof AdminRefused && error.reason === 'not-admin';
    if (isRefusal) onRefused();
    const isLost = error instanceof AdminFailed && error.reason !== 'operation-failed';
    return isRefusal || isLost ? null : `the error ${error}`;
  } finally {
    scope.end();
    servers.close();
  }
}
