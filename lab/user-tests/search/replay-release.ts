// A `replay` string names its failure by seeds, and another release may draw another run from them. That run can pass although
// the bug remains. So each string ends with `@` and the release that printed it.
import process from 'node:process';
import { RELEASE } from '../../../src/platform/release.ts';

export const withRelease = (replay: string): string => `${replay}@${RELEASE}`;

/** The release is null for a string that names none. */
export function splitRelease(replay: string): { readonly run: string; readonly release: string | null } {
  const [, run = replay, release = null] = /^(.*)@(\d[\w.+-]*)$/.exec(replay) ?? [];
  return { run, release };
}

/**
 * Call this once a test has passed. If another release has printed its string, writes a warning to stderr and returns it.
 *
 * The test must not fail, because its code may well be correct. But few users read the log of a build that passes, and
 * `--no-warnings` would hide a process warning. GitHub Actions shows a line with its prefix on the summary of the run.
 *
 * @param test - The name of the function that the user has called.
 */
export function warnOfOtherRelease(test: string, replay: string | undefined): string[] {
  if (replay === undefined) return [];
  const { release } = splitRelease(replay);
  if (release === RELEASE) return [];
  const warning =
    `the \`replay\` string '${replay}' is from ${release === null ? 'an earlier release' : `Kontiki ${release}`}, ` +
    `and Kontiki ${RELEASE} may draw another run from it, so the bug may remain. Undo the fix once, and take the new string ` +
    'from the failure. If the test still passes then, remove `replay` to search again';
  const prefix = process.env.GITHUB_ACTIONS === 'true' ? '::warning::' : 'Warning: ';
  // A test runner may have left a line unfinished.
  process.stderr.write(`\n${prefix}${test} passed, but ${warning}.\n`);
  return [warning];
}
