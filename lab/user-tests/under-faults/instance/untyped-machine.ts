import type { VersionRange } from '../../../../src/common/status/node-status.ts';
import type { DefinedHooks } from '../../../../src/definition/replica/plugin/internals.ts';
import { definedHooksOf } from '../../../../src/definition/replica/plugin/internals.ts';
import {
  type ApplyMeta,
  hooks,
  type QueryContext,
  type RestoreMeta,
  type StateMachineHooks,
} from '../../../../src/node/base/state-machine.ts';

/** The user's state machine with its command, query and result types erased. */
export interface UntypedStateMachine {
  apply(command: unknown, meta: ApplyMeta): unknown;
  query(query: unknown, context?: QueryContext): unknown;
  snapshot?(): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  restore?(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): unknown;
  readonly [hooks]?: StateMachineHooks;
}

export function versionsOf(machine: UntypedStateMachine): VersionRange {
  return machine[hooks]?.versions ?? { min: 1, max: 1 };
}

/** Every definition has the hook for timers, also if it declares none. */
export function hasTimers(machine: UntypedStateMachine): boolean {
  const plan = internalsOf(machine)?.plan;
  return plan === undefined ? machine[hooks]?.timers !== undefined : plan.timers.size > 0;
}

/** Returns undefined unless the state machine comes from a definition. */
export function internalsOf(machine: UntypedStateMachine): DefinedHooks | undefined {
  return definedHooksOf(machine[hooks]) as DefinedHooks | undefined;
}
