// A check gives its verdict as a boolean, or by asserting. Any other result is a slip, which must not count as a pass.
import { printBriefly } from '../search/print.ts';

type AnyFunction = (...given: never[]) => unknown;

/** Matches the start of a callee such as `assert.equal` or `expect`, also after a bundler has rewritten its import. */
const ASSERTION =
  /^(await |void )?(\(0,\s*)?[\w$.]*?\b(assert\w*|expect|default|ok|\w*[eE]qual)\b[\w$.]*\)?\(/;

/** Returns why a result is no verdict, or null if it is one. The text of the check can only excuse a result that is no boolean. */
export function whyNoVerdict(check: AnyFunction, result: unknown): string | null {
  if (typeof result === 'boolean') return null;
  const expression = expressionOf(check);
  if (expression === null ? result === undefined : ASSERTION.test(expression)) return null;
  return `it returned ${printBriefly(result)}. Return a comparison, or assert in a function with braces that returns nothing`;
}

/** Returns the body of an arrow function that is one expression, or null for any other function. */
function expressionOf(check: AnyFunction): string | null {
  const text = String(check).replace(/^async\b\s*/, '');
  let end = /^[\w$]+(?=\s*=>)/.exec(text)?.[0].length ?? 0;
  if (text.startsWith('('))
    for (let depth = 0; end < text.length && (end === 0 || depth > 0); end += 1)
      depth += Number(text[end] === '(') - Number(text[end] === ')');
  return /^\s*=>\s*([^\s{].*)/s.exec(text.slice(end))?.[1] ?? null;
}
