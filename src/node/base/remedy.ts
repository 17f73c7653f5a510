/** The symbol is registered, because the state machine and the node may come from two copies of Kontiki. */
const REMEDY = Symbol.for('kontiki.remedy');

/**
 * Gives an error the advice that its `StateMachineFailed` has, in place of that for a hand-written state
 * machine.
 */
export function withRemedy<Thrown extends Error>(error: Thrown, remedy: string): Thrown {
  return Object.defineProperty(error, REMEDY, { value: remedy });
}

export function remedyOf(error: unknown): string | undefined {
  try {
    return Reflect.get(Object(error), REMEDY);
  } catch {
    // User code can throw anything, such as a revoked proxy.
    return undefined;
  }
}
