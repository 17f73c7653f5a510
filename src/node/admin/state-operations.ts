// These operations let an operator read and correct the state of a plugin's state machine. Only the plugin understands their requests.

import { types } from 'node:util';
import { InvalidOptions } from '../../common/errors.ts';
import { Slices } from '../../platform/slices.ts';
import { isOptions } from '../../raft/option-validation.ts';
import type { OperatorCall, OperatorHooks } from '../base/operator.ts';
import type { AnyNodeParts } from '../runtime/served-parts.ts';
import type { AdminCall } from './admin-call.ts';

export async function readState(parts: AnyNodeParts, call: AdminCall): Promise<void> {
  const asked = operatorCallOf(call);
  const values = await hooksOf(parts).read(asked, call);
  const slices = Slices.inBackground(parts.clock);
  call.progress(null);
  for (const value of values) {
    await call.send(value);
    if (slices.isOver()) await slices.next();
  }
}

export async function correctState(parts: AnyNodeParts, call: AdminCall): Promise<unknown> {
  const asked = operatorCallOf(call);
  const { callerName: caller } = call;
  return hooksOf(parts).correct(caller === undefined ? asked : { ...asked, origin: { caller } }, call);
}

export function describeState(parts: AnyNodeParts, call: AdminCall): unknown {
  const { request } = operatorCallOf(call);
  return hooksOf(parts).describe(request, call);
}

export async function browseState(parts: AnyNodeParts, call: AdminCall): Promise<unknown> {
  const { request } = operatorCallOf(call);
  return hooksOf(parts).browse(request, call);
}

function hooksOf({ replica, plugin, settings }: AnyNodeParts): OperatorHooks {
  replica.refuseWhenStopped();
  if (plugin?.operator !== undefined) return plugin.operator;
  throw new InvalidOptions([
    `the group ${settings.group} does not run a state machine from defineStateMachine`,
  ]);
}

function operatorCallOf({ arguments: { request, data } }: AdminCall): OperatorCall {
  if (isOptions(request) && (data === undefined || types.isUint8Array(data))) return { request, data };
  throw new InvalidOptions(['expected an object as `request`, and bytes or nothing as `data`']);
}
