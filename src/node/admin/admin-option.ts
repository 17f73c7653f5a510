import { ADMIN_CHANNEL } from '../../common/admin/protocol.ts';
import { formatValue, isOptions, unknownOptions } from '../../raft/option-validation.ts';
import type { Transport } from '../../transport/contract.ts';

/** The value of the `serveAdmin` option. */
export type ServeAdmin =
  | boolean
  | {
      /** Gives the admin right to every caller whose connection has no TLS. Default: false. */
      readonly insecure?: boolean | undefined;
    };

export function validateServeAdmin({
  serveAdmin,
  transport,
  group,
}: {
  readonly serveAdmin?: unknown;
  readonly transport: Transport;
  readonly group?: unknown;
}): string[] {
  if (serveAdmin === undefined || serveAdmin === false) return [];
  if (serveAdmin !== true && !isOptions(serveAdmin))
    return [`serveAdmin: expected true, false or { insecure }, found ${formatValue(serveAdmin)}`];
  const options = serveAdmin === true ? {} : serveAdmin;
  const problems = unknownOptions(options, ['insecure'], 'serveAdmin.');
  if (options.insecure !== undefined && typeof options.insecure !== 'boolean')
    problems.push(`serveAdmin.insecure: expected true or false, found ${formatValue(options.insecure)}`);
  if (typeof transport?.serveClients !== 'function')
    problems.push('serveAdmin: this transport does not accept clients; use tcpTransport');
  if (group === ADMIN_CHANNEL) problems.push(`group: ${ADMIN_CHANNEL} is reserved for the admin API`);
  return problems;
}
