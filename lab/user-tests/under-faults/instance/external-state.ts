import { types } from 'node:util';
import { closureVariables, type Variable } from '../../../support/hidden-state.ts';
import { inspectContent } from '../../../support/revealed.ts';
import { print, printField } from '../../search/print.ts';
import { EXTERNAL_DEPTH, LargeConstants } from './large-constants.ts';
import { internalsOf, type UntypedStateMachine } from './untyped-machine.ts';

/** Reading the variables is slow, and shrinking meets hundreds of faults. */
const INSPECTED_FAULTS_MAX = 3;

/**
 * Tracks the objects that a state machine can reach but does not own: those that two new instances share, and
 * the variables that its methods capture from a module or test. If `apply` changes such an object, the side
 * effect repeats on every replica and after every restart. A shared cache is harmless, because applying the
 * same commands again leaves it unchanged.
 */
export class ExternalState {
  readonly constants: LargeConstants;
  readonly #objects: readonly NamedObject[];
  /** The commands and timers of a definition. */
  readonly #handlers: readonly NamedObject[];
  /** The commands, timers and queries of a definition. */
  readonly #functions: readonly object[];
  /** The variables of those functions as text, when the test began. */
  readonly #initial: ReadonlyMap<string, string>;
  readonly #changed = new Set<string>();
  #faults = 0;

  constructor(one: UntypedStateMachine, other: UntypedStateMachine) {
    const { commands, timers = {}, queries = {} } = internalsOf(one)?.plan.options ?? {};
    this.#handlers = [commands ?? {}, timers].flatMap(methodsOf);
    this.#functions = [...this.#handlers, ...methodsOf(queries)].map(({ value }) => value);
    this.#initial = this.#captureVariables();
    this.#objects = distinct(
      commands === undefined
        ? [...sharedFields(one, other), ...capturedObjects(methodsOf(one))]
        : capturedObjects(this.#handlers),
    );
    this.constants = new LargeConstants(this.#objects.map(({ value }) => contentOf(value)));
  }

  /**
   * Returns the current content of each tracked object outside the state machine, as text keyed by the
   * object's name. Comparing two such captures reveals side effects of `apply`.
   */
  capture(): ReadonlyMap<string, string> {
    const watched = this.#objects.filter(({ value }) => !this.constants.has(value));
    return new Map(
      watched.map(({ name, value }) => [name, printField(contentOf(value), { depth: EXTERNAL_DEPTH })]),
    );
  }

  /** Like `capture`, for the numbers, strings and other primitives that a definition's handlers capture. It is slow. */
  capturePrimitives(): ReadonlyMap<string, string> {
    const variables = closureVariables(this.#handlers.map(({ value }) => value));
    return new Map(
      variables.filter(({ value }) => !isObjectLike(value)).map(({ name, value }) => [name, print(value)]),
    );
  }

  /** Names the variables of a definition that have changed since the test began. A handler's own text mentions the `direct` ones. */
  changedVariables(): { readonly all: string[]; readonly direct: string[] } {
    const words = new Set(this.#functions.join(' ').split(/[^\w$]+/));
    this.#noteChanges();
    const all = [...this.#changed];
    return { all, direct: all.filter((name) => words.has(name)) };
  }

  /** Notes the changed variables while a fault is fresh, because a cache may be empty again after shrinking. */
  onFault(): void {
    this.#faults += 1;
    if (this.#faults <= INSPECTED_FAULTS_MAX) this.#noteChanges();
  }

  #noteChanges(): void {
    for (const [name, text] of this.#captureVariables())
      if (this.#initial.get(name) !== text) this.#changed.add(name);
  }

  #captureVariables(): ReadonlyMap<string, string> {
    const variables = this.#functions.length === 0 ? [] : closureVariables(this.#functions);
    const data = variables.filter(({ value }) => !isObjectLike(value) || isPlain(value));
    const byName = new Map(data.map(({ name, value }) => [name, value]));
    return new Map(
      [...byName].map(([name, value]) => [name, inspectContent(value, { customInspect: false })]),
    );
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

type NamedObject = Variable<object>;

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

function capturedObjects(methods: readonly NamedObject[]): NamedObject[] {
  return closureVariables(methods.map(({ value }) => value))
    .filter((variable): variable is NamedObject => isObjectLike(variable.value))
    .flatMap(exportsOf)
    .filter(({ value }) => isPlain(value));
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

/** Returns what to compare of an object. A mock is represented by its recorded calls. */
function contentOf(value: object): object {
  // Read `mock` only from functions, because a mocked module throws on access to a property that it does not
  // have.
  const { mock } = typeof value === 'function' ? (value as { mock?: { calls?: object } }) : {};
  return mock?.calls ?? value;
}
