import type { RaftOptions } from '../../../src/raft/options.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';

/**
 * A parsed trace command. For example, `change S1 add=S4,S5` has the verb `change`, the positional argument
 * `S1` and the named list `add`.
 */
export interface ParsedCommand {
  readonly verb: string;
  readonly plain: readonly string[];
  readonly named: ReadonlyMap<string, readonly string[]>;
}

export function parseCommand(command: string): ParsedCommand {
  const [verb = '', ...rest] = command.split(/\s+/);
  const plain: string[] = [];
  const named = new Map<string, readonly string[]>();
  for (const word of rest) {
    const at = word.indexOf('=');
    if (at < 0) plain.push(word);
    else if (named.has(word.slice(0, at))) throw new Error(`${word.slice(0, at)} is given twice`);
    else named.set(word.slice(0, at), word.slice(at + 1).split(','));
  }
  return { verb, plain, named };
}

/**
 * Selects messages in flight: `S1->S3` selects all on that link, `S1->S3:AppendEntries` those of one kind,
 * and the suffix `#1` only the oldest one.
 */
export interface Link {
  readonly from: string;
  readonly to: string;
  readonly kind: string | null;
  readonly count: number;
}

export function parseLink(word: string): Link {
  const parts = /^([^\s:]+)->([^\s:#]+)(?::(\w+))?(?:#(\d+))?$/.exec(word);
  if (parts === null) throw new Error(`${word} is not a link; write S1->S2 or S1->S2:AppendEntries`);
  return {
    from: parts[1] ?? '',
    to: parts[2] ?? '',
    kind: parts[3] ?? null,
    count: Number(parts[4] ?? Number.POSITIVE_INFINITY),
  };
}

export function parseInteger(word: string | undefined): number {
  if (word === undefined || !/^\d+$/.test(word))
    throw new Error(`expected a non-negative integer, got ${word ?? 'nothing'}`);
  return Number(word);
}

export function parseOptions(named: ReadonlyMap<string, readonly string[]>): Partial<RaftOptions> {
  const options: Record<string, number | boolean | string> = {};
  for (const [name, [value = '']] of named) {
    if (!(name in defaultRaftOptions)) throw new Error(`unknown option ${name}`);
    const byDefault = defaultRaftOptions[name as keyof RaftOptions];
    if (byDefault === null) options[name] = Number(value);
    else if (typeof byDefault === 'number') options[name] = parseInteger(value);
    else if (typeof byDefault === 'string') options[name] = value;
    else if (value === 'on' || value === 'off') options[name] = value === 'on';
    else throw new Error(`${name} must be on or off, not ${value}`);
  }
  return options;
}
