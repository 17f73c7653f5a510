// These operations let an operator read and correct the state of a definition. Only the definition understands their requests.
import { types } from 'node:util';
import { CommandRefused, InvalidOptions } from '../../../common/errors.ts';
import { Slices } from '../../../platform/slices.ts';
import { isOptions } from '../../../raft/option-validation.ts';
import type { EvaluationHooks, OperatorCall } from '../../base/evaluation.ts';
import { tokenFor } from '../../requests/evaluation/correction-tokens.ts';
import type { AnyNodeParts } from '../served-parts.ts';
import type { AdminCall } from './admin-call.ts';

/** Sends the answer from one state, which has every command that was acknowledged before the call. */
export async function readState(parts: AnyNodeParts, call: AdminCall): Promise<void> {
  const asked = operatorCallOf(call);
  const values = await withHooks(parts, call, (hooks) => hooks.inspect(asked));
  const slices = Slices.inBackground(parts.clock);
  call.progress(null);
  for (const value of values) {
    await call.send(value);
    if (slices.isOver()) await slices.next();
  }
}

/** Resolves with the outcome of the call's entry, once that is applied. A follower refuses it, because a token cannot be forwarded. */
export async function correctState(parts: AnyNodeParts, call: AdminCall): Promise<unknown> {
  const asked = operatorCallOf(call);
  const token = await withHooks(parts, call, () => tokenFor(asked));
  // A correction may be what ends an overload, but an import must wait its turn.
  const priority = Object(asked.request).action === 'import' ? 'normal' : 'high';
  return parts.queue.proposeEncoded(token, { ...call.limits, forward: false, priority });
}

/** The mode is checked within the read, because a replica that replays its log may not have reached the activation. */
function withHooks<Result>(
  { replica, reads, versions, settings }: AnyNodeParts,
  call: AdminCall,
  work: (hooks: EvaluationHooks) => Result,
): Promise<Result> {
  const { defined } = versions;
  replica.refuseWhenStopped();
  if (defined === undefined)
    throw new InvalidOptions([
      `the group ${settings.group} does not run a state machine from defineStateMachine`,
    ]);
  return reads.inspect(() => {
    const { evaluation } = defined;
    if (evaluation?.isActive()) return work(evaluation);
    const step = evaluation
      ? '`kontiki status` shows the next step'
      : `The code of ${settings.id} has \`replicate: 'commands'\``;
    throw new CommandRefused(
      `this needs \`replicate: 'writes'\`, which is not active. ${step} (docs/reference/definitions.md)`,
      { reason: 'not-active' },
    );
  }, call.limits);
}

function operatorCallOf({ arguments: { request, data } }: AdminCall): OperatorCall {
  if (isOptions(request) && (data === undefined || types.isUint8Array(data))) return { request, data };
  throw new InvalidOptions(['expected an object as `request`, and bytes or nothing as `data`']);
}
