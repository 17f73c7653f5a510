import { printable } from '../../../src/platform/printable.ts';

/** One validation problem in a scenario file. */
export interface ScenarioProblem {
  /** The position in the file. Line and column both start at 1. */
  readonly line: number;
  readonly column: number;
  /**
   * The path of the setting, for example `timeline[2].partition.on`. Empty if the problem concerns the whole
   * document.
   */
  readonly where: string;
  readonly found: string;
  readonly expected: string;
}

/** The error for an invalid scenario. `problems` lists every validation problem, in file order. */
export class ScenarioError extends Error {
  readonly code = 'KONTIKI_SCENARIO_INVALID';
  readonly file: string;
  readonly problems: readonly ScenarioProblem[];
  constructor(file: string, problems: readonly ScenarioProblem[]) {
    const ordered = [...problems].sort((a, b) => a.line - b.line || a.column - b.column);
    super(ordered.map((problem) => formatProblem(file, problem)).join('\n'));
    this.name = 'ScenarioError';
    this.file = file;
    this.problems = ordered;
  }
}

/**
 * Formats a problem as `file:line:column: where: found X, expected Y`. Editors and terminals turn the prefix
 * into a link.
 */
export function formatProblem(file: string, problem: ScenarioProblem): string {
  const where = problem.where === '' ? '' : `${problem.where}: `;
  const { line, column, found, expected } = problem;
  return printable(`${file}:${line}:${column}: ${where}found ${found}, expected ${expected}`);
}
