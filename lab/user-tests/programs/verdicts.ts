// A check gives its verdict as a boolean, or by asserting. Any other result is a slip, which must not count as a pass.
import { printBriefly } from '../search/print.ts';

type AnyFunction = (...given: never[]) => unknown;

/** Matches the start of a callee such as `assert.equal` or `expect`, also after a bundler has rewritten its import. */
const ASSERTION =
  /^(await |void )?(\(0,\s*)?[\w$.]*?\b(assert\w*|expect|default|ok|\w*[eE]qual)\b[\w$.]*\)?\(/;

/** Matches a lookup in a table or a map, which may be named like an assertion, as in `db.assertions.get(id)`. */
const LOOKUP = /^(await )?[\w$.]+\.(get|find|at)\(/;
/** Matches a comment, a string or a template. */
const TEXT = /\/\/.*|\/\*[\s\S]*?\*\/|(['"`])(?:\\[\s\S]|(?!\1)[^\\])*\1/g;
/** Matches an outline whose next statement runs only under a condition. */
const CONDITION = /\b((if|for|while) \( \)|else) $/;

/** Returns why a result is no verdict, or null if it is one. The text of the check can only excuse a result that is no boolean. */
export function whyNoVerdict(check: AnyFunction, result: unknown): string | null {
  if (typeof result === 'boolean') return null;
  const expression = expressionOf(check) ?? lastReturnOf(check);
  if (expression === null ? result === undefined : ASSERTION.test(expression) && !LOOKUP.test(expression))
    return null;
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

/** Returns the expression of the `return` statement with which a function ends, or null if it can end in another way. */
function lastReturnOf(check: AnyFunction): string | null {
  const code = String(check).replace(TEXT, (text) => (text.startsWith('/') ? '' : "''"));
  // The outline has the statements of the body, with their brackets emptied.
  let [depth, outline, start] = [0, '', -1];
  for (const { 0: token, index } of code.matchAll(/[\w$]+|\S/g)) {
    depth -= Number(')]}'.includes(token));
    if (depth === 1 && token === 'return') start = CONDITION.test(outline) ? -1 : index + token.length;
    if (depth === 1) outline += `${token} `;
    depth += Number('([{'.includes(token));
  }
  if (start < 0 || depth !== 0) return null;
  return code.slice(start, -1).replace(/;\s*$/, '').trim() || null;
}
