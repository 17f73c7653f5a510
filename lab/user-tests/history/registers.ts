import { checkLinearizable } from '../../worlds/checkers/history/linearizability.ts';
import type { KvCall, KvResult, Operation } from '../../worlds/workload/history.ts';
import { hasReturned, type Model, type RankedCall, type RecordedCall, type Verdict } from './model.ts';
import { shown, valueText } from './plain-data.ts';

/** An input of the model `registers`. Calls without a key share one register. */
export type RegisterCall = { readonly key?: unknown } & (
  | { readonly op: 'read' }
  | { readonly op: 'write'; readonly value: unknown }
  | { readonly op: 'cas'; readonly expected: unknown; readonly value: unknown }
);

/**
 * The model of a key-value store whose keys are null at first. A `read` returns the value, a `cas` returns whether it has set
 * its value, and a `write` may return anything. It has a much faster search than other models, which also checks Kontiki itself.
 */
export const registers: Model<unknown, RegisterCall, unknown> = Object.freeze({
  init: () => null,
  key: ({ key }: RegisterCall) => key,
  step(state: unknown, input: RegisterCall, observed: unknown): [unknown, unknown] {
    if (input.op === 'read') return [state, state];
    if (input.op === 'write') return [input.value, observed];
    return valueText(state) === valueText(input.expected) ? [input.value, true] : [state, false];
  },
});

const FIELDS = new Map<unknown, readonly string[]>([
  ['read', []],
  ['write', ['value']],
  ['cas', ['expected', 'value']],
]);

/** Returns why a call does not fit the model `registers`, or null. */
export function registerProblem(call: RecordedCall): string | null {
  const input = Object(call.input);
  const fields = FIELDS.get(input.op);
  if (fields === undefined)
    return `expected "read", "write" or "cas" as \`input.op\`, found ${shown(call.input)}`;
  const missing = fields.find((field) => !(field in input));
  if (missing !== undefined) return `a ${input.op} needs \`input.${missing}\`, which may be null`;
  if (input.op === 'cas' && hasReturned(call) && typeof call.output !== 'boolean')
    return `expected true or false as the \`output\` of a cas, found ${shown(call.output)}`;
  return null;
}

/** Checks the calls on one register with the checker of the lab's scenarios, which knows values as numbers. */
export function checkRegister(calls: readonly RankedCall[], stepsMax: number): Verdict {
  const numbers = new Map<string, number>();
  const numberOf = (value: unknown): number | null =>
    value === undefined || value === null ? null : numbers.getOrInsert(valueText(value), numbers.size);
  const operations = calls.map(({ source, called, returned }, id): Operation => {
    const { op: kind, value, expected } = source.input as RegisterCall & Record<string, unknown>;
    // The lab's own clients never write null, but its search treats null like any other value.
    const call = { kind, key: '', value: numberOf(value), expected: numberOf(expected) } as KvCall;
    const result = { kind, value: numberOf(source.output), swapped: source.output === true } as KvResult;
    const outcome = hasReturned(source)
      ? ({ kind: 'ok', result, atMs: 0, sequence: returned } as const)
      : null;
    return { id, client: 0, call, calledAtMs: 0, calledSequence: called, outcome };
  });
  const found = checkLinearizable(operations, stepsMax);
  if (found === null) return 'linearizable';
  if ('undecided' in found) return 'undecided';
  return { calls: found.operations.flatMap(({ id }) => calls[id] ?? []), notes: [] };
}
