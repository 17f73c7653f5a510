import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { applySteps, stepsWithoutRow } from './apply-steps.ts';
import { upgradeSteps } from './upgrade-steps.ts';

const step = { change: 'is required', file: 'page.md', before: 'open()', after: "open('$&')" };

it('every upgrade step has its row in the changelog', () => {
  const changelog = readFileSync(new URL('../../../CHANGELOG.md', import.meta.url), 'utf8');
  expect(stepsWithoutRow(upgradeSteps, changelog)).toEqual([]);
});

it('a step must name one complete row of any table under "Before you upgrade"', () => {
  const changelog = [
    '### Before you upgrade',
    '#### If you operate a cluster',
    '| Change | Symptom | Upgrade step |',
    '|---|---|---|',
    '| A flag is new. | The start fails. | Pass it. |',
    '#### If you use keys',
    '| Change | Symptom | Upgrade step |',
    '|---|---|---|',
    '| A name is required. | The call fails. | Pass a name. |',
    '| A port is gone. | The call fails. | |',
    '| A key is renamed. | The file is refused. | Rename it. |',
    '### Fixed',
    '| A bug is fixed. | It crashed. | None |',
  ].join('\n');
  const wrong = ['is gone', 'is fixed', 'Pass a name', ' is re', 'Change', '---'].map((change) => ({
    ...step,
    change,
  }));
  expect(stepsWithoutRow([step, ...wrong], changelog)).toEqual(wrong);
});

it('a step replaces every occurrence of its text, and fails if there is none', () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, step.file), 'open(); open();');
  applySteps([step], folder);
  expect(readFileSync(join(folder, step.file), 'utf8')).toBe("open('$&'); open('$&');");
  expect(() => applySteps([step], folder)).toThrow('page.md does not contain "open()"');
});
