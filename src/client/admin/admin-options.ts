import { InvalidOptions } from '../../common/errors.ts';
import type { ClusterId } from '../../raft/identity.ts';
import { aBoolean, expecting, isOptions, validateOptions } from '../../raft/option-validation.ts';
import { tcpAddressMistake } from '../../transport/tcp/address-mistake.ts';
import { type ConnectOptions, clientSettings } from '../options.ts';
import type { AdminSettings } from './admin-servers.ts';

/** The options of `connectAdmin`. Those that `connect` also has mean the same there. */
export type AdminOptions = Pick<
  ConnectOptions<unknown, unknown, unknown, unknown>,
  'members' | 'group' | 'secret' | 'tls' | 'requestTimeoutMs' | 'reconnect' | 'platform'
> & {
  /** The only cluster that calls for `group` may run on. For `hosts`, one of the hosts' groups must have this id. */
  readonly clusterId?: ClusterId | undefined;
  /** Lets `hosts` operations treat hosts as one set although no group connects them. Default: false. */
  readonly allowUnrelatedHosts?: boolean | undefined;
};

const aClusterId = expecting(
  'the id of a cluster, which is 16 hex digits',
  (id) => typeof id === 'string' && /^[\da-f]{16}$/.test(id),
);

/** @throws InvalidOptions */
export function adminSettings(given: AdminOptions | readonly string[] | string): AdminSettings {
  const { clusterId, allowUnrelatedHosts, ...shared } = (isOptions(given) ? given : {}) as AdminOptions;
  const settings = clientSettings(isOptions(given) ? shared : given);
  const own = { clusterId, allowUnrelatedHosts };
  const problems = validateOptions(own, { clusterId: aClusterId, allowUnrelatedHosts: aBoolean });
  // `connect` needs only one valid address. Here the malformed one may name the server that was meant.
  const { platform } = shared as ConnectOptions<unknown, unknown, unknown, unknown>;
  for (const [at, { address }] of settings.members.entries()) {
    const mistake = platform?.dial ? null : tcpAddressMistake(address);
    if (mistake !== null) problems.push(`members[${at}].address: ${mistake}`);
  }
  if (problems.length > 0) throw new InvalidOptions(problems);
  return { ...settings, ...own };
}
