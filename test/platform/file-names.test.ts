import { expect, it } from 'vitest';
import { fileNameProblem } from '../../src/platform/file-names.ts';

it.each(['con', 'NUL', 'aux.1', 'com1', 'LPT9.x.y', 'n1.', 'n1 '])(
  'only Windows refuses the name %j',
  (name) => {
    expect(fileNameProblem(name, 'win32')).toMatch(/Windows/);
    expect(fileNameProblem(name, 'linux')).toBeNull();
  },
);

it.each(['console', 'com', 'com10', 'a.con', '.', '..', ''])('Windows accepts the name %j', (name) => {
  expect(fileNameProblem(name, 'win32')).toBeNull();
});
