import { syncBuiltinESMExports } from 'node:module';
import { namedImports } from '../../support/named-imports.ts';
import type { Callee } from './call-site.ts';
import { observedSources, type Source } from './sources.ts';
import type { Use } from './uses.ts';

/** Receives a use, and the function that the user's code called. */
type Report = (what: string, source: Use['source'], callee: Callee) => void;

/** Returns the result that the caller of an observed function gets. `name` is its full name, such as `crypto.randomInt`. */
export type Substitute = (name: string, given: readonly unknown[], real: unknown) => unknown;

export type Undo = () => void;

/**
 * Reports each use of the observed sources and of `process.env`, until the returned function is called.
 *
 * @param replaceMore - Replaces further functions for that time, which named imports must see too.
 */
export function observeSources(report: Report, substitute: Substitute, replaceMore: () => Undo[]): Undo {
  const syncImports = importSyncer();
  const undos = observedSources().flatMap((source) =>
    source.names
      .filter((name) => name in source.owner)
      .map((name) => observe(source, name, report, substitute)),
  );
  undos.push(replace(process, 'env', { value: observedEnv(report), writable: true }), ...replaceMore());
  syncImports();
  return () => {
    for (const undo of undos) undo();
    syncImports();
  };
}

function observe(
  { owner, prefix, dependsOn }: Source,
  name: string,
  report: Report,
  substitute: Substitute,
): Undo {
  const onUse = (what: string, given: readonly unknown[], callee: Callee): void => {
    const source = dependsOn(given);
    if (source !== null) report(what, source, callee);
  };
  const observed = (real: Callee): Callee =>
    observedFunction(
      real,
      (given, callee) => onUse(`${prefix}${name}()`, given, callee),
      (given, result) => substitute(prefix + name, given, result),
    );
  // The getter of a prototype, such as `format`, returns a function that is bound to each instance.
  const bind = prefix.endsWith('#') ? getterOf(owner, name) : undefined;
  if (bind !== undefined)
    return replace(owner, name, {
      get() {
        return observed(bind.call(this));
      },
    });
  let value: unknown = Reflect.get(owner, name);
  if (typeof value === 'function')
    return replace(owner, name, { value: observed(value as Callee), writable: true });
  const get = (): unknown => {
    onUse(prefix + name, [], get);
    return value;
  };
  return replace(owner, name, {
    get,
    set: (next) => {
      value = next;
    },
  });
}

/** The getter is inherited if fake timers have replaced the class. */
function getterOf(owner: object, name: string): PropertyDescriptor['get'] {
  const own = Object.getOwnPropertyDescriptor(owner, name);
  return own === undefined ? getterOf(Object.getPrototypeOf(owner), name) : own.get;
}

function observedFunction(
  real: Callee,
  onCall: (given: readonly unknown[], callee: Callee) => void,
  resultOf: (given: readonly unknown[], real: unknown) => unknown,
): Callee {
  const apply = (target: Callee, self: unknown, given: unknown[]): unknown => {
    onCall(given, apply);
    return resultOf(given, Reflect.apply(target, self, given));
  };
  const construct = (target: Callee, given: unknown[], newTarget: Callee): object => {
    onCall(given, construct);
    return Reflect.construct(target, given, newTarget);
  };
  return new Proxy(real, { apply, construct });
}

function observedEnv(report: Report): object {
  const get = (env: object, name: string | symbol): unknown => {
    if (typeof name === 'string') report(`process.env.${name}`, 'the host', get);
    return Reflect.get(env, name);
  };
  const has = (env: object, name: string | symbol): boolean => {
    report(`process.env.${String(name)}`, 'the host', has);
    return name in env;
  };
  // Without this trap, an assignment would become a `defineProperty`, which `process.env` refuses.
  return new Proxy(process.env, { get, has, set: (env, name, value) => Reflect.set(env, name, value) });
}

/** Replaces a property, unless it is frozen. */
export function replace(owner: object, name: string, descriptor: PropertyDescriptor): Undo {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Reflect.defineProperty(owner, name, { configurable: true, ...descriptor });
  return () => {
    if (before === undefined) Reflect.deleteProperty(owner, name);
    else Reflect.defineProperty(owner, name, before);
  };
}

/**
 * Returns a function that carries replaced properties over to named imports, such as `import { hostname }`. Node can
 * only do that for all properties at once, so the test runner's fake timers and mocks are taken out meanwhile. They
 * would otherwise stay in the imports after their test.
 */
function importSyncer(): () => void {
  const mocked = Object.values(namedImports).flatMap((imports) => {
    const owner: object = Reflect.get(imports, 'default') ?? imports;
    return Object.entries(imports)
      .filter(([name, value]) => typeof value === 'function' && Reflect.get(owner, name) !== value)
      .map(([name, value]) => ({ owner, name, value }));
  });
  return () => {
    const undos = mocked.map(({ owner, name, value }) => replace(owner, name, { value }));
    syncBuiltinESMExports();
    for (const undo of undos) undo();
  };
}
