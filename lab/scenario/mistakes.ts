/** One validation problem in a scenario file. */
export interface Mistake {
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
  readonly mistakes: readonly Mistake[];
  constructor(file: string, mistakes: readonly Mistake[]) {
    const ordered = [...mistakes].sort((a, b) => a.line - b.line || a.column - b.column);
    super(ordered.map((mistake) => formatMistake(file, mistake)).join('\n'));
    this.name = 'ScenarioError';
    this.file = file;
    this.mistakes = ordered;
  }
}

/**
 * Formats a problem as `file:line:column: where: found X, expected Y`. Editors and terminals turn the prefix
 * into a link.
 */
export function formatMistake(file: string, mistake: Mistake): string {
  const where = mistake.where === '' ? '' : `${mistake.where}: `;
  return `${file}:${mistake.line}:${mistake.column}: ${where}found ${mistake.found}, expected ${mistake.expected}`;
}
