import type { BootstrapMember } from '../raft/message.ts';
import { formatValue, isOptions } from '../raft/option-validation.ts';

/** Option validators shared by nodes and clients. Each returns one message per problem. */

const ID = /^[A-Za-z0-9._-]{1,64}$/;

const codecs = ['codec', 'resultCodec', 'queryCodec', 'answerCodec'] as const;

export function validateCodecs(options: { readonly [Name in (typeof codecs)[number]]?: unknown }): string[] {
  return codecs.flatMap((name) =>
    options[name] === undefined ? [] : validateMethods(name, options[name], ['encode', 'decode']),
  );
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
    if (typeof member.address !== 'string' || member.address === '') {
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

export function validatePositiveInteger(name: string, value: unknown): string[] {
  return Number.isSafeInteger(value) && Number(value) > 0
    ? []
    : [`${name}: ${formatValue(value)} is not a positive integer`];
}

export function isId(value: unknown): boolean {
  return typeof value === 'string' && ID.test(value);
}
