import type { Profiler } from 'node:inspector';
import { isFunction, visitSyntax } from '../built-files.ts';

/**
 * Returns the offsets at which the executable statements of a module start. Only statements inside functions
 * count, because the others run as soon as the module is imported. The expression that forms the body of an
 * arrow function counts as a statement.
 */
export function statementOffsets(code: string): number[] {
  const offsets: number[] = [];
  visitSyntax(code, (node, ancestors) => {
    const parent = ancestors.at(-1);
    if (node.type === 'BlockStatement' || node.type === 'EmptyStatement' || !ancestors.some(isFunction))
      return;
    const isArrowBody = parent?.type === 'ArrowFunctionExpression' && parent.body === node;
    if (isArrowBody || /Statement$|^VariableDeclaration$/.test(node.type)) offsets.push(node.start);
  });
  return offsets;
}

/** Returns, for each offset in a module, whether V8's block coverage shows that the code there has run. */
export function reachedOffsets(
  functions: readonly Profiler.FunctionCoverage[],
  offsets: readonly number[],
): boolean[] {
  // Ranges nest, and the innermost one decides. V8 omits functions of which nothing has run since the last
  // report, unless the function around them has run, so an offset that is in no range was not reached.
  const innermostFirst = functions
    .flatMap(({ ranges }) => ranges)
    .reverse()
    .sort((a, b) => a.endOffset - a.startOffset - (b.endOffset - b.startOffset));
  return offsets.map(
    (offset) =>
      (innermostFirst.find(({ startOffset, endOffset }) => startOffset <= offset && offset < endOffset)
        ?.count ?? 0) > 0,
  );
}
