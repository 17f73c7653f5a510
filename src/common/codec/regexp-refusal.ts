/**
 * Returns why the default codec refuses a regular expression, or null if it accepts it. Every replica compiles
 * the `source` and `flags` when it decodes the value, and stops if that fails.
 */
export function regExpRefusal(value: RegExp): { readonly problem: string; readonly advice: string } | null {
  const { source, flags } = value;
  if (NEWER_SYNTAX.test(source)) {
    return { problem: 'that older Node versions cannot parse', advice: 'Pass its source as a string' };
  }
  // Replacing the lone surrogate with U+FFFD would change what the pattern matches, or make it invalid.
  if (!source.isWellFormed())
    return { problem: 'with a lone surrogate', advice: 'Escape it, as in /\\uD800/' };
  // A subclass that emulates another dialect can report text that is not the pattern which it compiled.
  const compiled = new RegExp(value);
  return compiled.source === source && compiled.flags === flags
    ? null
    : { problem: 'that overrides its source or flags', advice: 'Pass its source as a string' };
}

/**
 * Matches RegExp syntax that the oldest supported Node version lacks: modifiers such as `(?i:x)`, and
 * duplicate group names.
 */
const NEWER_SYNTAX = /(?<!\\)\(\?(?!:)[ims]*-?[ims]*:|\(\?<([^<=!>]+)>[\s\S]*\(\?<\1>/;
