import type { BootstrapMember } from '../raft/message.ts';
import { isOptions, shown } from '../raft/option-mistakes.ts';

/** Option validators shared by nodes and clients. Each returns one message per problem. */

const ID = /^[A-Za-z0-9._-]{1,64}$/;

const codecs = ['codec', 'resultCodec', 'queryCodec', 'answerCodec'] as const;

export function codecMistakes(options: { readonly [Name in (typeof codecs)[number]]?: unknown }): string[] {
  return codecs.flatMap((name) =>
    options[name] === undefined ? [] : lacking(name, options[name], ['encode', 'decode']),
  );
}

export function memberMistakes(
  name: string,
  members: readonly BootstrapMember[],
): { readonly mistakes: string[]; readonly ids: ReadonlySet<unknown> } {
  const mistakes: string[] = [];
  const ids = new Set<unknown>();
  for (const [position, member] of members.entries()) {
    const at = `${name}[${position}]`;
    if (!isOptions(member)) {
      mistakes.push(`${at}: expected { id, address }, found ${shown(member)}`);
      continue;
    }
    if (!isId(member.id)) mistakes.push(`${at}.id: ${shown(member.id)} is not a valid id`);
    else if (ids.has(member.id)) mistakes.push(`${at}.id: ${shown(member.id)} is listed twice`);
    ids.add(member.id);
    if (typeof member.address !== 'string' || member.address === '') {
      mistakes.push(
        `${at}.address: expected the address of the member's transport, found ${shown(member.address)}`,
      );
    }
  }
  return { mistakes, ids };
}

export function lacking(name: string, value: unknown, methods: readonly string[]): string[] {
  const held = value as Record<string, unknown> | null | undefined;
  const missing = methods.filter((method) => typeof held?.[method] !== 'function');
  return missing.length === 0 ? [] : [`${name}: expected an object with ${missing.join('(), ')}()`];
}

export function notPositive(name: string, value: unknown): string[] {
  return Number.isSafeInteger(value) && Number(value) > 0
    ? []
    : [`${name}: ${shown(value)} is not a positive integer`];
}

export function isId(value: unknown): boolean {
  return typeof value === 'string' && ID.test(value);
}
