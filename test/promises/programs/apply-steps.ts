import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { UpgradeStep } from './upgrade-steps.ts';

/** Returns the cells of each row in the changelog's tables under "Before you upgrade". */
function rowsOf(changelog: string): string[][] {
  const [, section = ''] = /^### Before you upgrade$(.*?)(?=^#{1,3} |(?!.))/ms.exec(changelog) ?? [];
  const lines = section
    .replaceAll(/^\|.*\n\|---.*$/gm, '')
    .split('\n')
    .filter((line) => line.startsWith('|'));
  return lines.map((line) =>
    line
      .split(/(?<!\\)\|/)
      .map((cell) => cell.trim())
      .slice(1, -1),
  );
}

/** Returns the steps that do not name exactly one row with a symptom and an upgrade step. */
export function stepsWithoutRow(steps: readonly UpgradeStep[], changelog: string): UpgradeStep[] {
  const rows = rowsOf(changelog).filter(([, symptom, step]) => symptom && step);
  return steps.filter(({ change }) => rows.filter(([cell]) => cell?.includes(change)).length !== 1);
}

/** Edits the files in `folder`, in the order of the steps. */
export function applySteps(steps: readonly UpgradeStep[], folder: string): void {
  for (const { file, before, after } of steps) {
    const text = readFileSync(join(folder, file), 'utf8');
    if (!text.includes(before)) throw new Error(`${file} does not contain ${JSON.stringify(before)}`);
    writeFileSync(
      join(folder, file),
      text.replaceAll(before, () => after),
    );
  }
}
