import { type Callee, forgetCallers } from '../call-site.ts';
import { currentEnvironment, type Environment, reportUse, type Use } from '../environment.ts';
import { type Patches, propertyOf, type Substitute } from '../patches.ts';
import { observedSources, type Source } from './sources.ts';

/** Reports each use of the observed sources and of `process.env` to the environment. */
export function observeSources(patches: Patches<Environment>): void {
  for (const source of observedSources())
    for (const name of source.names) if (name in source.owner) observe(patches, source, name);
  patches.set(process, 'env', observedEnv());
  patches.onRestore(forgetCallers);
}

function observe(patches: Patches<Environment>, { owner, prefix, dependsOn }: Source, name: string): void {
  const reporting =
    (what: string): Substitute<Environment, unknown[]> =>
    (environment, { given, real, callee }) => {
      const source = dependsOn(given);
      if (source !== null) reportUse(environment, what, source, callee);
      return real();
    };
  const property = propertyOf(owner, name);
  let value: unknown = property?.value;
  function get(): unknown {
    reportRead(prefix + name, dependsOn([]), get);
    return value;
  }
  const set = (next: unknown): void => {
    value = next;
  };
  if (property?.get !== undefined) patches.substituteGetter(owner, name, reporting(prefix + name));
  else if (typeof value === 'function') patches.substitute(owner, name, reporting(`${prefix}${name}()`));
  else patches.define(owner, name, { get, set });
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
