import { definedHooksOf } from '../../../../src/definition/replica/plugin/internals.ts';
import { internalHooks } from '../../../../src/definition/replica/plugin/plugin.ts';
import type { CallerRules } from '../../../../src/node/base/caller-rules.ts';
import type { StateMachineHooks } from '../../../../src/node/base/state-machine.ts';
import { type NodePlugin, pluginHook, pluginOf } from '../../../../src/node/runtime/plugin.ts';

/** Has every key of `Hooks`. The value of an optional hook may be undefined, but its key may not be left out. */
export type EveryHook<Hooks> = { readonly [Name in keyof Required<Hooks>]: Hooks[Name] };

/**
 * Builds the hooks of a state machine that wraps another one. The caller must name each hook, so a new hook is a
 * compile error in every wrapper until that wrapper passes it on. Undefined hooks are dropped.
 */
export function everyHook<Hooks>(all: NoInfer<EveryHook<Hooks>>): Hooks {
  return Object.fromEntries(Object.entries(all).filter(([, hook]) => hook !== undefined)) as Hooks;
}

/** Like `everyHook`, and also passes on the internal hooks of a defined state machine, and the rules for named callers. */
export function wrappingHooks(
  inner: StateMachineHooks,
  all: EveryHook<StateMachineHooks>,
): StateMachineHooks {
  const defined = definedHooksOf(inner);
  return withRulesOf(inner, { ...everyHook<StateMachineHooks>(all), ...(defined && internalHooks(defined)) });
}

/**
 * Gives the hooks of a wrapper the rules for named callers that `inner` has.
 *
 * @param wrapper - Its plugin, if it has one, must be its own, because this function changes it.
 * @param adapt - Adapts the rules to a wrapper whose calls have another form.
 */
export function withRulesOf(
  inner: StateMachineHooks,
  wrapper: StateMachineHooks,
  adapt = (rules: CallerRules): CallerRules => rules,
): StateMachineHooks {
  const plugin = pluginOf(inner);
  if (plugin?.rulesFor === undefined) return wrapper;
  const rulesOf = plugin.rulesFor.bind(plugin);
  const own: NodePlugin = pluginOf(wrapper) ?? { release: plugin.release };
  own.rulesFor = (caller) => adapt(rulesOf(caller));
  return { ...wrapper, ...{ [pluginHook]: own } };
}
