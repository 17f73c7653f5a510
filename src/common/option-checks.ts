import type { BootstrapMember } from '../raft/message.ts';
import {
  type Check,
  formatValue,
  isIntegerIn,
  isOptions,
  isText,
  type OptionTable,
  unchecked,
  validateOptions,
} from '../raft/option-validation.ts';
import { InvalidOptions } from './errors.ts';

/** Option validators shared by nodes and clients. Each returns one message per problem. */

const ID = /^[A-Za-z0-9._-]{1,64}$/;

/** @throws InvalidOptions listing every problem. */
export function assertOptions<Options>(given: Options, table: OptionTable<NoInfer<Options>>): void {
  const problems = validateOptions<Options>(given, table);
  if (problems.length > 0) throw new InvalidOptions(problems);
}

/** The options of every call. They are checked when its request starts. */
export const requestOptions = { timeoutMs: unchecked, signal: unchecked };

export const aCodec = withMethods('encode', 'decode');

export function withMethods(...methods: string[]): Check {
  return (name, value) => validateMethods(name, value, methods);
}

export function anId(name: string, id: unknown): string[] {
  if (isId(id)) return [];
  return [`${name}: ${formatValue(id)} is not a valid id; expected 1 to 64 characters of A-Z a-z 0-9 . _ -`];
}

export function validateMembers(
  name: string,
  members: readonly BootstrapMember[],
  mayLackId: (position: number) => boolean = () => false,
): { readonly problems: string[]; readonly ids: ReadonlySet<unknown> } {
  const problems: string[] = [];
  const ids = new Set<unknown>();
  for (const [position, member] of members.entries()) {
    const at = `${name}[${position}]`;
    if (!isOptions(member)) {
      problems.push(`${at}: expected { id, address }, found ${formatValue(member)}`);
      continue;
    }
    if (!isId(member.id)) {
      if (!mayLackId(position)) problems.push(`${at}.id: ${formatValue(member.id)} is not a valid id`);
    } else if (ids.has(member.id)) problems.push(`${at}.id: ${formatValue(member.id)} is listed twice`);
    ids.add(member.id);
    if (!isText(member.address)) {
      problems.push(
        `${at}.address: expected the address of the member's transport, found ${formatValue(member.address)}`,
      );
    }
  }
  return { problems, ids };
}

export function validateMethods(name: string, value: unknown, methods: readonly string[]): string[] {
  const candidate = value as Record<string, unknown> | null | undefined;
  const missing = methods.filter((method) => typeof candidate?.[method] !== 'function');
  return missing.length === 0 ? [] : [`${name}: expected an object with ${missing.join('(), ')}()`];
}

export function aPositiveInteger(name: string, value: unknown): string[] {
  return isIntegerIn(value, 1) ? [] : [`${name}: ${formatValue(value)} is not a positive integer`];
}

export function isId(value: unknown): boolean {
  return typeof value === 'string' && ID.test(value);
}
