import type { Storage } from '../../../../src/storage/contract.ts';

/** Wraps a storage so that it lacks the optional `deleteLog` method, as a user's own storage may. */
export function withoutDeleteLog(storage: Storage): Storage {
  return {
    open: async (request) =>
      new Proxy(await storage.open(request), {
        get: (instance, name) => {
          const member: unknown = name === 'deleteLog' ? undefined : Reflect.get(instance, name);
          // The methods use private fields, so they must be called on the instance itself.
          return typeof member === 'function' ? member.bind(instance) : member;
        },
      }),
  };
}
