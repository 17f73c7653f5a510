import { type AdminServers, resultOf } from '../../../../src/client/admin/admin-servers.ts';
import { CallScope } from '../../../../src/client/admin/call-scope.ts';
import { groupOperations } from '../../../../src/node/admin/group-operations.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../generators/families.ts';
import type { CallJudge } from './call-judge.ts';
import type { AdminLevel, CallerModel } from './caller-model.ts';

/** The operations that need less than `admin:*`. */
const LEVELS: Readonly<Record<string, AdminLevel>> = {
  status: 'status',
  metrics: 'status',
  describeState: 'status',
  backup: 'read',
  readState: 'read',
  browseState: 'read',
  markLog: 'read',
  readLog: 'read',
};
/** Only the names come from the product, so a new operation is drawn at once. */
const OPERATIONS = Object.keys(groupOperations(null as never));
const TIMEOUT_MS = 1000;

/** Makes one admin call. It names a group that no host has, so an allowed call gets past the check of its grant, but changes nothing. */
export async function callAdmin(
  judge: CallJudge,
  caller: CallerModel,
  servers: AdminServers,
  random: SimulatedRandom,
): Promise<void> {
  const operation = pick(random, OPERATIONS);
  const { members, clock } = servers.settings;
  const scope = new CallScope(clock, { timeoutMs: TIMEOUT_MS, signal: undefined });
  const exchange = servers.start(pick(random, members), { operation, group: 'absent' }, scope);
  const error = await resultOf(exchange.read()).catch((thrown: unknown) => thrown);
  scope.end();
  if (!exchange.isAnswered) return;
  const call = {
    caller,
    text: `the admin call ${operation}`,
    isAllowed: caller.hasAdmin(LEVELS[operation] ?? '*'),
  };
  await judge.make(call, async () => {
    if (Object(error).reason === 'not-allowed') throw error;
  });
}
