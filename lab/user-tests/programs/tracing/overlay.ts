import { throwIfBusy } from '../../sandbox/application/busy-loops.ts';

/** Returns a view of `target` with some members replaced. The other methods are bound, because they use private fields. */
export function overlay<Target extends object>(target: Target, members: object): Target {
  return new Proxy(target, {
    get(_target, key) {
      throwIfBusy();
      if (Object.hasOwn(members, key)) return Reflect.get(members, key);
      const value: unknown = Reflect.get(target, key);
      return typeof value === 'function' && key !== 'constructor' ? value.bind(target) : value;
    },
  });
}
