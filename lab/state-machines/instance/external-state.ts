import { Session } from 'node:inspector';
import { types } from 'node:util';
import { print } from './print.ts';
import { internalsOf, type UntypedStateMachine } from './untyped-machine.ts';

/**
 * Tracks the objects that a state machine can reach but does not own: those that two new instances share, and
 * the variables that its methods capture from a module or test. If `apply` changes such an object, the side
 * effect repeats on every replica and after every restart. A shared cache is harmless, because applying the
 * same commands again leaves it unchanged.
 */
export class ExternalState {
  readonly #objects: readonly NamedObject[];

  constructor(one: UntypedStateMachine, other: UntypedStateMachine) {
    const { commands, timers = {} } = internalsOf(one)?.plan.options ?? {};
    this.#objects = distinct(
      commands === undefined
        ? [...sharedFields(one, other), ...closureVariables(methodsOf(one))]
        : closureVariables([commands, timers].flatMap(methodsOf)),
    );
  }

  /**
   * Returns the current content of each tracked object outside the state machine, as text keyed by the
   * object's name. Comparing two such captures reveals side effects of `apply`.
   */
  capture(): ReadonlyMap<string, string> {
    return new Map(this.#objects.map(({ name, value }) => [name, printObject(value)]));
  }
}

/**
 * Returns the first key that was added, changed or removed between the two maps, or null if they are equal.
 */
export function firstChangedKey(
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): string | null {
  for (const name of new Set([...after.keys(), ...before.keys()])) {
    if (before.get(name) !== after.get(name)) return name;
  }
  return null;
}

interface NamedObject {
  readonly name: string;
  readonly value: object;
}

const isObjectLike = (value: unknown): value is object =>
  (typeof value === 'object' && value !== null) || typeof value === 'function';

function sharedFields(one: object, other: object): NamedObject[] {
  const fields = Object.entries(one).filter(
    ([name, value]) => isObjectLike(value) && Reflect.get(other, name) === value,
  );
  const type = one.constructor;
  const statics = type === Object || type !== other.constructor ? [] : [{ name: type.name, value: type }];
  return [...fields.map(([name, value]) => ({ name: `this.${name}`, value: value as object })), ...statics];
}

function methodsOf(machine: object): NamedObject[] {
  const methods: NamedObject[] = [];
  for (
    let at: object | null = machine;
    at !== null && at !== Object.prototype;
    at = Object.getPrototypeOf(at)
  ) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(at))) {
      if (typeof value === 'function' && name !== 'constructor') methods.push({ name, value });
    }
  }
  return methods;
}

/**
 * Returns the variables that the methods capture from enclosing scopes. Node exposes these only to debuggers,
 * so this function uses an inspector session. V8 retains only the variables that the function, or another
 * function in the same scope, uses.
 */
function closureVariables(methods: readonly NamedObject[]): NamedObject[] {
  const session = new Session();
  const key = `kontiki ${Math.floor(performance.now() * 1000)}`;
  const found: NamedObject[] = [];
  const post = <T>(method: string, params: object): T => {
    let response: unknown;
    // The session is connected to the current thread, so the callback runs before `post` returns.
    session.post(method, params, (error: Error | null, result: unknown) => {
      response = error === null ? result : {};
    });
    return response as T;
  };
  try {
    session.connect();
    Reflect.set(globalThis, key, { methods: methods.map(({ value }) => value), found });
    const expression = `globalThis[${JSON.stringify(key)}]`;
    for (const at of methods.keys()) {
      const { result } = post<Evaluated>('Runtime.evaluate', { expression: `${expression}.methods[${at}]` });
      const { internalProperties = [] } = post<Properties>('Runtime.getProperties', {
        objectId: result?.objectId,
      });
      const scopes = internalProperties.find(({ name }) => name === '[[Scopes]]')?.value?.objectId;
      if (scopes === undefined) continue;
      const chain =
        post<Properties>('Runtime.getProperties', { objectId: scopes, ownProperties: true }).result ?? [];
      for (const { value: scope } of chain) {
        if (!/^(Closure|Module|Block|Script)/.test(scope?.description ?? '')) continue;
        const variables = post<Properties>('Runtime.getProperties', {
          objectId: scope?.objectId,
          ownProperties: true,
        });
        for (const { name, value } of variables.result ?? []) {
          if (value?.objectId === undefined) continue;
          post('Runtime.callFunctionOn', {
            objectId: value.objectId,
            functionDeclaration: `function (name) { ${expression}.found.push({ name, value: this }); }`,
            arguments: [{ value: name }],
          });
        }
      }
    }
  } catch {
    // If Node's inspector is unavailable or already in use, the variables that the state machine's methods
    // capture cannot be listed, so side effects on them go undetected.
  } finally {
    Reflect.deleteProperty(globalThis, key);
    session.disconnect();
  }
  return found.flatMap(exportsOf).filter(({ value }) => isPlain(value));
}

/**
 * Returns the objects to watch for side effects, given one that the state machine can reach. A module
 * namespace is replaced by its exported objects and functions, because those may be mocks that record calls.
 * Any other object is returned as it is.
 */
function exportsOf(named: NamedObject): NamedObject[] {
  if (!types.isModuleNamespaceObject(named.value)) return [named];
  return Object.entries(named.value).flatMap(([name, value]) =>
    isObjectLike(value) ? [{ name, value }] : [],
  );
}

/**
 * Returns whether a variable that the state machine's methods capture should be watched for side effects.
 * Plain data containers and mock functions are watched; modules, classes and service objects are not.
 */
function isPlain(value: object): boolean {
  if (typeof value === 'function') return 'mock' in value;
  const prototype: unknown = Object.getPrototypeOf(value);
  return (
    Array.isArray(value) || value instanceof Map || value instanceof Set || prototype === Object.prototype
  );
}

function distinct(objects: readonly NamedObject[]): NamedObject[] {
  const seen = new Set<object>();
  return objects.filter(({ value }) => {
    const isNew = !seen.has(value);
    seen.add(value);
    return isNew;
  });
}

/**
 * Formats an object for comparison. A mock is represented by its recorded calls. The depth is limited,
 * because an object may reference the entire program.
 */
function printObject(value: object): string {
  // Read `mock` only from functions, because a mocked module throws on access to a property that it does not
  // have.
  const { mock } = typeof value === 'function' ? (value as { mock?: { calls?: unknown } }) : {};
  return print(mock?.calls === undefined ? value : mock.calls, { depth: 4 });
}

interface Remote {
  readonly objectId?: string;
  readonly description?: string;
}
interface Evaluated {
  readonly result?: Remote;
}
interface Properties {
  readonly result?: readonly { readonly name: string; readonly value?: Remote }[];
  readonly internalProperties?: readonly { readonly name: string; readonly value?: Remote }[];
}
