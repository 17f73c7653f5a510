import { createHash } from 'node:crypto';
import type { ESTree } from 'rolldown/utils';
import { type BuiltFile, isFunction, visitSyntax } from '../built-files.ts';

/** One mechanical change to the expression or statement from `start` to `end` of the compiled code. */
export interface GeneratedMutant {
  /** Identifies the mutant within one build, and can be used as a file name. */
  readonly id: string;
  readonly operator: 'negate' | 'shift' | 'drop';
  /** The path and line of the source file. */
  readonly path: string;
  readonly line: number;
  readonly start: number;
  readonly end: number;
  /** The comparison that a `shift` mutant changes, and its offset. */
  readonly comparison?: { readonly text: string; readonly start: number };
  /** The changed code, on one line. */
  readonly description: string;
}

const SHIFTED: Readonly<Record<string, string>> = { '<': '<=', '<=': '<', '>': '>=', '>=': '>' };
const DESCRIPTION_LENGTH_MAX = 100;

/** Returns every mutant of the functions in a file. */
export function mutantsOf({ path, code, lineAt }: BuiltFile): GeneratedMutant[] {
  const mutants: GeneratedMutant[] = [];
  const textOf = ({ start, end }: ESTree.Span): string => code.slice(start, end);
  const add = (
    operator: GeneratedMutant['operator'],
    { start, end }: ESTree.Span,
    text: string,
    more?: Pick<GeneratedMutant, 'comparison'>,
  ): void => {
    const shown = text.replace(/\s+/g, ' ');
    const description =
      shown.length > DESCRIPTION_LENGTH_MAX ? `${shown.slice(0, DESCRIPTION_LENGTH_MAX)}…` : shown;
    const id = `${path.replaceAll('/', '_')}-${start}-${end}-${operator}`;
    mutants.push({ id, operator, path, line: lineAt(start), start, end, description, ...more });
  };
  visitSyntax(code, (node, ancestors) => {
    if (!ancestors.some(isFunction)) return;
    if ('test' in node && node.test !== null && node.type !== 'SwitchCase' && node.test.type !== 'Literal')
      add('negate', node.test, `!(${textOf(node.test)})`);
    if (node.type === 'BinaryExpression' && node.operator in SHIFTED) {
      // Parentheses and comments can lie between the operands too.
      const between = code
        .slice(node.left.end, node.right.start)
        .replace(/\/\*[\s\S]*?\*\/|\/\/.*/g, (comment) => ' '.repeat(comment.length));
      const start = node.left.end + between.indexOf(node.operator);
      const [left, right] = [
        code.slice(node.start, start),
        code.slice(start + node.operator.length, node.end),
      ];
      add('shift', node, left + SHIFTED[node.operator] + right, {
        comparison: { text: node.operator, start },
      });
    }
    if (isDroppable(node)) add('drop', node, textOf(node));
  });
  return mutants;
}

/** Declarations, `super()` and returned values stay, because the compiler would refuse code that lacks them. */
function isDroppable(node: ESTree.Node): boolean {
  if (node.type === 'ReturnStatement') return node.argument === null;
  if (node.type !== 'ExpressionStatement') return /^(Break|Continue|Throw)Statement$/.test(node.type);
  return node.expression.type !== 'CallExpression' || node.expression.callee.type !== 'Super';
}

/** Draws a uniform sample. For one seed, a smaller sample is the beginning of a larger one. */
export function sampleOf(mutants: readonly GeneratedMutant[], size: number, seed: number): GeneratedMutant[] {
  return mutants
    .map((mutant) => ({ mutant, rank: createHash('sha256').update(`${seed} ${mutant.id}`).digest() }))
    .sort((a, b) => a.rank.compare(b.rank))
    .slice(0, size)
    .map(({ mutant }) => mutant);
}

export function describeMutant({ path, line, operator, description }: GeneratedMutant): string {
  return `${path}:${line}  ${operator}  ${description}`;
}
