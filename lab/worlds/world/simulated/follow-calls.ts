/** Told how a call has ended. The error is undefined if it has succeeded. */
export type OnCallEnded = (outcome: { readonly value?: unknown; readonly error?: unknown }) => void;

/**
 * Replaces methods of an object, which return promises, with ones that report each call. Its callers get the original
 * promise, and `onBegan`'s result sees the outcome just before they do.
 */
export function followCalls<Target extends object>(
  target: Target,
  methods: readonly (keyof Target & string)[],
  onBegan: (method: string, args: readonly unknown[]) => OnCallEnded,
): void {
  for (const name of methods) {
    const method = (target[name] as (...args: unknown[]) => Promise<unknown>).bind(target);
    const followed = (...args: unknown[]): Promise<unknown> => {
      const onEnded = onBegan(name, args);
      const call = method(...args);
      call.then(
        (value) => onEnded({ value }),
        (error: unknown) => onEnded({ error }),
      );
      return call;
    };
    Object.assign(target, { [name]: followed });
  }
}
