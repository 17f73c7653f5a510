// Reads the variables of closures and the private fields of objects, which Node.js shows only to debuggers.
import { Session } from 'node:inspector';
import { runInThisContext } from 'node:vm';

export interface Variable<Value = unknown> {
  readonly name: string;
  readonly value: Value;
}

/**
 * Returns the variables that the functions capture from enclosing scopes. V8 retains only the variables that a
 * function, or another function in the same scope, uses.
 */
export function closureVariables(functions: readonly object[]): Variable[] {
  return inspected(functions, ({ internalProperties = [] }, propertiesOf) => {
    const scopes = internalProperties.find(({ name }) => name === '[[Scopes]]');
    return (propertiesOf(scopes?.value).result ?? [])
      .filter(({ value }) => /^(Closure|Module|Block|Script)/.test(value?.description ?? ''))
      .flatMap(({ value }) => propertiesOf(value).result ?? []);
  }).flat();
}

export function privateFields(objects: readonly object[]): Variable[] {
  return privateFieldsOfEach(objects).flat();
}

export function privateFieldsOfEach(objects: readonly object[]): Variable[][] {
  return inspected(objects, ({ privateProperties = [] }) => privateProperties);
}

/** A value as the inspector's protocol describes it. */
interface Remote {
  readonly objectId?: string;
  readonly value?: unknown;
  readonly unserializableValue?: string;
  readonly description?: string;
}

type Property = Variable<Remote | undefined>;

interface Properties {
  readonly result?: readonly Property[];
  readonly internalProperties?: readonly Property[];
  readonly privateProperties?: readonly Property[];
}

type Selection = (own: Properties, propertiesOf: (value?: Remote) => Properties) => readonly Property[];

/** The global variable through which values pass to and from the inspector. */
const BRIDGE = 'kontiki inspects';
/** The inspector evaluates in the thread's main context, while Jest runs this module in a context with other globals. */
const mainGlobal: object = runInThisContext('globalThis');

/** Returns the selected properties of each object, or none if the inspector is unavailable. */
function inspected(objects: readonly object[], select: Selection): Variable[][] {
  const session = new Session();
  const values: unknown[] = [];
  const post = <T>(method: string, params: object): T => {
    let response: unknown;
    // The session is connected to the current thread, so the callback runs before `post` returns.
    session.post(method, params, (error: Error | null, result: unknown) => {
      response = error === null ? result : {};
    });
    return response as T;
  };
  const remote = (path: string): Remote | undefined =>
    post<{ result?: Remote }>('Runtime.evaluate', { expression: `globalThis['${BRIDGE}']?.${path}` }).result;
  const propertiesOf = (value?: Remote): Properties =>
    post('Runtime.getProperties', { objectId: value?.objectId, ownProperties: true });
  try {
    session.connect();
    Reflect.set(mainGlobal, BRIDGE, { objects, values });
    const selected = (propertiesOf(remote('objects')).result ?? [])
      .slice(0, objects.length)
      .map(({ value }) => select(propertiesOf(value), propertiesOf));
    post('Runtime.callFunctionOn', {
      objectId: remote('values')?.objectId,
      functionDeclaration: 'function (...values) { this.push(...values); }',
      arguments: selected.flat().map(({ value: { objectId, value, unserializableValue } = {} }) => ({
        objectId,
        value,
        unserializableValue,
      })),
    });
    const inOrder = values.values();
    return selected.map((properties) =>
      properties.map(({ name }) => ({ name, value: inOrder.next().value })),
    );
  } catch {
    return [];
  } finally {
    Reflect.deleteProperty(mainGlobal, BRIDGE);
    session.disconnect();
  }
}
