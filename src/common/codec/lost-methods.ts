import { classesOf, nameOf } from './instance-kind.ts';

const checked = new WeakSet<object>();
/** A function can make a new class at each call, so the warnings are told apart by their text. */
const warned = new Set<string>();

/**
 * Warns, once for each class, that the instances in a command reach `apply` without their methods. An `apply`
 * that calls one stops every replica. The command is not refused, because programs that use only the fields
 * work.
 */
export function warnOfLostMethods(prototype: object): void {
  if (checked.has(prototype)) return;
  checked.add(prototype);
  const method = firstMethodOf(prototype);
  if (method === undefined) return;
  const message =
    `a command has an instance of ${nameOf(prototype) || 'a class'}, which the replicas get as plain data, without ${method} ` +
    'and its other methods. If apply() uses one, every replica stops. Propose plain data, or set a `codec`';
  if (warned.has(message)) return;
  warned.add(message);
  process.emitWarning(message, { type: 'KontikiWarning', code: 'KONTIKI_METHODS_LOST' });
}

/** `toJSON` does not count, because it is there for the encoder. A class with that method may also have getters. */
function firstMethodOf(prototype: object): string | undefined {
  return classesOf(prototype)
    .filter((one) => !isUrl(one))
    .flatMap((one) => Object.entries(Object.getOwnPropertyDescriptors(one)))
    .find(
      ([name, { value, get }]) =>
        name !== 'constructor' && name !== 'toJSON' && typeof (get ?? value) === 'function',
    )?.[0];
}

/** A `URL` arrives as its text, which is its usual form as data. The tag identifies the class in any realm. */
function isUrl(prototype: object): boolean {
  return Object.getOwnPropertyDescriptor(prototype, Symbol.toStringTag)?.value === 'URL';
}
