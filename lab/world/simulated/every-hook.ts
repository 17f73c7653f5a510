import { definedHooksOf } from '../../../src/definition/internals.ts';
import { internalHooks } from '../../../src/definition/replica/plugin.ts';
import type { StateMachineHooks } from '../../../src/node/base/state-machine.ts';

/** Has every key of `Hooks`. The value of an optional hook may be undefined, but its key may not be left out. */
export type EveryHook<Hooks> = { readonly [Name in keyof Required<Hooks>]: Hooks[Name] };

/**
 * Builds the hooks of a state machine that wraps another one. The caller must name each hook, so a new hook is a
 * compile error in every wrapper until that wrapper passes it on. Undefined hooks are dropped.
 */
export function everyHook<Hooks>(all: NoInfer<EveryHook<Hooks>>): Hooks {
  return Object.fromEntries(Object.entries(all).filter(([, hook]) => hook !== undefined)) as Hooks;
}

/** Like `everyHook`, and also passes on the internal hooks of a defined state machine. */
export function wrappingHooks(
  inner: StateMachineHooks,
  all: EveryHook<StateMachineHooks>,
): StateMachineHooks {
  const defined = definedHooksOf(inner);
  return { ...everyHook<StateMachineHooks>(all), ...(defined && internalHooks(defined)) };
}
