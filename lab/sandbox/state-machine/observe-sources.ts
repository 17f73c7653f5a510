import { type Callee, forgetCallers } from '../call-site.ts';
import { currentEnvironment, type Environment, reportUse, type Use } from '../environment.ts';
import type { Patches, Substitute } from '../patches.ts';
import { observedSources, type Source } from './sources.ts';

/** Reports each use of the observed sources and of `process.env` to the environment. */
export function observeSources(patches: Patches<Environment>): void {
  for (const source of observedSources())
    for (const name of source.names) if (name in source.owner) observe(patches, source, name);
  patches.set(process, 'env', observedEnv());
  patches.onRestore(forgetCallers);
}

function observe(patches: Patches<Environment>, { owner, prefix, dependsOn }: Source, name: string): void {
  const onCall: Substitute<Environment, unknown[]> = (environment, { given, real, callee }) => {
    const source = dependsOn(given);
    if (source !== null) reportUse(environment, `${prefix}${name}()`, source, callee);
    return real();
  };
  // The getter of a prototype, such as `format`, returns a function that is bound to each instance.
  const bind = prefix.endsWith('#') ? getterOf(owner, name) : undefined;
  let value: unknown = bind ?? Reflect.get(owner, name);
  function get(this: unknown): unknown {
    if (bind !== undefined) return patches.wrap(bind.call(this), onCall);
    reportRead(prefix + name, dependsOn([]), get);
    return value;
  }
  const set = (next: unknown): void => {
    value = next;
  };
  if (bind !== undefined) patches.define(owner, name, { get });
  else if (typeof value === 'function') patches.substitute(owner, name, onCall);
  else patches.define(owner, name, { get, set });
}

/** The getter is inherited if fake timers have replaced the class. */
function getterOf(owner: object, name: string): PropertyDescriptor['get'] {
  const own = Object.getOwnPropertyDescriptor(owner, name);
  return own === undefined ? getterOf(Object.getPrototypeOf(owner), name) : own.get;
}

function observedEnv(): object {
  const get = (env: object, name: string | symbol): unknown => {
    if (typeof name === 'string') reportRead(`process.env.${name}`, 'the host', get);
    return Reflect.get(env, name);
  };
  const has = (env: object, name: string | symbol): boolean => {
    reportRead(`process.env.${String(name)}`, 'the host', has);
    return name in env;
  };
  // Without this trap, an assignment would become a `defineProperty`, which `process.env` refuses.
  return new Proxy(process.env, { get, has, set: (env, name, value) => Reflect.set(env, name, value) });
}

function reportRead(what: string, source: Use['source'] | null, callee: Callee): void {
  const environment = currentEnvironment();
  if (environment !== undefined && source !== null) reportUse(environment, what, source, callee);
}
