import { syncBuiltinESMExports } from 'node:module';
import { namedImports } from '../../support/named-imports.ts';
import type { Callee } from './call-site.ts';

/** One call of a replaced function. */
export interface Call<Arguments> {
  readonly given: Arguments;
  readonly self?: unknown;
  /** Makes the same call to the function that was replaced, or one with other arguments. */
  readonly real: (given?: unknown[]) => unknown;
  /** The function above which the caller's frames begin. */
  readonly callee: Callee;
  readonly hasNew: boolean;
  /** Whether the call came through a named import, such as `import { setTimeout } from 'node:timers'`. */
  readonly isImported: boolean;
}

export type Substitute<Context, Arguments> = (context: Context, call: Call<Arguments>) => unknown;

/** For each replacement, a function that replaces the named import of the same name in the same way. */
const importWrappers = new WeakMap<object, (imported: Callee) => Callee>();

/** Replaces properties of global objects and built-in modules, and restores them. */
export class Patches<Context> {
  readonly #currentContext: () => Context | undefined;
  readonly #undo: (() => void)[];

  /** @param currentContext - Returns the context of the code that is executing, or undefined if it gets the real functions. */
  constructor(currentContext: () => Context | undefined, undo: (() => void)[] = []) {
    this.#currentContext = currentContext;
    this.#undo = undo;
  }

  /** Returns patches for other callers, which are restored together with these. */
  for<Other>(currentContext: () => Other | undefined): Patches<Other> {
    return new Patches(currentContext, this.#undo);
  }

  /** Does nothing if the property is frozen. */
  define(object: object, name: string, descriptor: PropertyDescriptor): void {
    const before = Object.getOwnPropertyDescriptor(object, name);
    if (!Reflect.defineProperty(object, name, { configurable: true, ...descriptor })) return;
    this.onRestore(() =>
      before === undefined
        ? Reflect.deleteProperty(object, name)
        : Reflect.defineProperty(object, name, before),
    );
  }

  set(object: object, name: string, value: unknown): void {
    this.define(object, name, { value, writable: true });
  }

  /** Replaces a function or a constructor for the code that has a context. Does nothing if the object lacks it. */
  substitute<Arguments = unknown[]>(
    object: object,
    name: string,
    substitute: Substitute<Context, Arguments>,
  ): void {
    const original = Reflect.get(object, name);
    if (typeof original !== 'function') return;
    const replacement = this.wrap(original, substitute);
    importWrappers.set(replacement, (imported) =>
      this.wrap(importFormOf(original, imported), substitute, true),
    );
    this.set(object, name, replacement);
  }

  /** Replaces the getter of a property, which may be inherited. Does nothing if the property has none, as with a test runner's fake. */
  substituteGetter(object: object, name: string, substitute: Substitute<Context, []>): void {
    const property = propertyOf(object, name);
    if (property?.get === undefined) return;
    this.define(object, name, { ...property, get: this.wrap(property.get, substitute) as () => unknown });
  }

  wrap<Arguments>(original: Callee, substitute: Substitute<Context, Arguments>, isImported = false): Callee {
    const apply = (target: Callee, self: unknown, given: unknown[]): unknown => {
      const context = this.#currentContext();
      if (context === undefined) return Reflect.apply(target, self, given);
      const real = (values = given): unknown => Reflect.apply(target, self, values);
      const call = { given: given as Arguments, self, real, callee: apply, hasNew: false, isImported };
      return substitute(context, call);
    };
    const construct = (target: Callee, given: unknown[], subclass: Callee): object => {
      const context = this.#currentContext();
      const real = (values = given): object =>
        Reflect.construct(target, values, subclass === proxy ? target : subclass);
      if (context === undefined) return real();
      const call = { given: given as Arguments, real, callee: construct, hasNew: true, isImported };
      return substitute(context, call) as object;
    };
    const proxy: Callee = new Proxy(original, { apply, construct });
    return proxy;
  }

  onRestore(undo: () => void): void {
    this.#undo.push(undo);
  }

  restore(): void {
    for (const undo of this.#undo.splice(0).reverse()) undo();
  }
}

/**
 * Returns a function that carries the current replacements over to named imports, such as `import { hostname }`. Node can only
 * do that for all properties at once, so the test runner's fake timers and mocks are taken out meanwhile. They would
 * otherwise stay in the imports after their test. Call this before anything is replaced.
 */
export function importSyncer(): () => void {
  const functions = Object.values(namedImports).flatMap((imports) => {
    const owner: object = Reflect.get(imports, 'default') ?? imports;
    return Object.entries(imports)
      .filter(([name, imported]) => typeof imported === 'function' && name !== 'default')
      .map(([name, imported]) => ({ owner, name, imported: imported as Callee }));
  });
  return () => {
    const meanwhile = new Patches(() => undefined);
    for (const { owner, name, imported } of functions) {
      const property = Reflect.get(owner, name);
      if (property !== imported) meanwhile.set(owner, name, importFormOf(property, imported));
    }
    syncBuiltinESMExports();
    meanwhile.restore();
  };
}

function importFormOf(property: object, imported: Callee): Callee {
  return importWrappers.get(property)?.(imported) ?? imported;
}

/** Returns the descriptor of an own or inherited property. */
export function propertyOf(object: object | null, name: string): PropertyDescriptor | undefined {
  if (object === null) return undefined;
  return Object.getOwnPropertyDescriptor(object, name) ?? propertyOf(Object.getPrototypeOf(object), name);
}
