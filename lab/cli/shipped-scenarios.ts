import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { didYouMean } from '../scenario/did-you-mean.ts';
import { packageFolder } from './package.ts';

const folder = join(packageFolder, 'scenarios');
const ENDING = '.yaml';

/** Returns the names of the built-in scenarios, in alphabetical order. */
export function shippedScenarios(): string[] {
  return readdirSync(folder)
    .filter((file) => file.endsWith(ENDING))
    .map((file) => file.slice(0, -ENDING.length))
    .sort();
}

export function shippedScenarioFile(name: string): string {
  return join(folder, `${name}${ENDING}`);
}

/** Returns a hint for an unknown scenario name: a similar name, or how to list all names. */
export function shippedScenarioHint(word: string): string {
  const meant = didYouMean(word, shippedScenarios());
  return meant === null ? '`kontiki list` shows the built-in scenarios' : `did you mean ${meant}?`;
}
