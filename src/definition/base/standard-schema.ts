import { CommandRefused } from '../../common/errors.ts';
import { fieldOf } from './refusals.ts';

/**
 * The part of version 1 of the Standard Schema interface that Kontiki uses. Zod, Valibot and ArkType
 * implement it.
 */
export interface Schema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
    readonly validate: (value: unknown) => Validation | PromiseLike<Validation>;
  };
}

export interface Validation {
  readonly value?: unknown;
  readonly issues?: readonly Issue[] | undefined;
}

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

export type InputOf<Of> = Of extends Schema ? NonNullable<Of['~standard']['types']>['input'] : never;
export type OutputOf<Of> = Of extends Schema ? NonNullable<Of['~standard']['types']>['output'] : never;

export function isSchema(value: unknown): value is Schema {
  return typeof Object(value)['~standard']?.validate === 'function';
}

/** Returns the schema's output. @throws CommandRefused if the input is invalid. */
export function outputOf(result: Validation): unknown {
  if (!result.issues) return result.value;
  const issues = Array.from(result.issues, ({ message, path = [] }) => ({
    field: fieldOf('input', Array.from(path, stepOf)),
    message,
  }));
  const { field = 'input', message = 'is invalid' } = issues[0] ?? {};
  throw new CommandRefused(`${field}: ${message}`, { reason: 'invalid-input', field, issues });
}

function stepOf(step: PropertyKey | { readonly key: PropertyKey }): string | number {
  const key = typeof step === 'object' ? step.key : step;
  return typeof key === 'number' ? key : String(key);
}
