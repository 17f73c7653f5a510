interface RegExpRefusal {
  readonly problem: string;
  readonly advice: string;
}

/** Returns why a regular expression is refused, or null if it is accepted. */
export type RegExpRule = (value: RegExp) => RegExpRefusal | null;

/**
 * The rule of the default codec. Every replica compiles the `source` and `flags` when it decodes the value, and stops
 * if that fails.
 */
export function regExpRefusal(value: RegExp): RegExpRefusal | null {
  const refusal = appliedRegExpRefusal(value);
  if (refusal !== null) return refusal;
  // Once the escaped backslashes are gone, every backslash escapes the character after it.
  const source = value.source.replaceAll('\\\\', '_');
  if (value.flags.includes('v') && classDepthOf(source) > CLASS_DEPTH_MAX)
    return {
      problem: `with classes nested more than ${CLASS_DEPTH_MAX} levels deep`,
      advice: 'Reduce the nesting',
    };
  return null;
}

/**
 * The rule for the results and events that `apply` produces. It must never change, because old entries would then
 * replay differently. Only callers and subscribers decode these values, so a failure cannot stop a replica.
 */
export function appliedRegExpRefusal(value: RegExp): RegExpRefusal | null {
  const { source, flags } = value;
  if (NEWER_SYNTAX.test(source)) return TOO_NEW;
  // Replacing the lone surrogate with U+FFFD would change what the pattern matches, or make it invalid.
  if (!source.isWellFormed())
    return { problem: 'with a lone surrogate', advice: 'Escape it, as in /\\uD800/' };
  // A subclass that emulates another dialect can report text that is not the pattern which it compiled.
  const compiled = new RegExp(value);
  return compiled.source === source && compiled.flags === flags
    ? null
    : { problem: 'that overrides its source or flags', advice: 'Pass its source as a string' };
}

function classDepthOf(source: string): number {
  let depth = 0;
  let deepest = 0;
  for (const [text] of source.matchAll(/\\?[[\]]/g)) {
    if (text === '[') depth += 1;
    else if (text === ']') depth -= 1;
    deepest = Math.max(deepest, depth);
  }
  return deepest;
}

const TOO_NEW: RegExpRefusal = {
  problem: 'that older Node versions cannot parse',
  advice: 'Pass its source as a string',
};

/** V8 parses nested classes recursively, so whether a deeper pattern compiles depends on the free stack. */
const CLASS_DEPTH_MAX = 100;

/** Matches modifiers such as `(?i:x)`, and duplicate group names. Old entries were refused for them, so their replay must be too. */
const NEWER_SYNTAX = /(?<!\\)\(\?(?!:)[ims]*-?[ims]*:|\(\?<([^<=!>]+)>[\s\S]*\(\?<\1>/;
