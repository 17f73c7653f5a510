import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { didYouMean } from '../../../src/common/did-you-mean.ts';
import { packageFolder } from '../../../src/tooling/package.ts';

const folder = join(packageFolder, 'scenarios');
const EXTENSION = '.yaml';

/** Returns the names of the built-in scenarios, in alphabetical order. */
export function shippedScenarios(): string[] {
  return readdirSync(folder)
    .filter((file) => file.endsWith(EXTENSION))
    .map((file) => file.slice(0, -EXTENSION.length))
    .sort();
}

export function shippedScenarioFile(name: string): string {
  return join(folder, `${name}${EXTENSION}`);
}

/** Returns a hint for an unknown scenario name: a similar name, or how to list all names. */
export function shippedScenarioHint(name: string): string {
  const suggestion = didYouMean(name, shippedScenarios());
  return suggestion === null ? '`kontiki list` shows the built-in scenarios' : `did you mean ${suggestion}?`;
}
