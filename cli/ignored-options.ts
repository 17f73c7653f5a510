import type { CliEnvironment } from './environment.ts';

/** Options that a command accepts but does not use: always, or only `with` or `without` another option. */
export interface IgnoredOptions {
  readonly options: readonly string[];
  readonly with?: string;
  readonly without?: string;
}

/** Warns of each given option that the command will ignore. */
export function warnOfIgnoredOptions(
  rules: readonly IgnoredOptions[],
  isGiven: (option: string) => boolean,
  env: Pick<CliEnvironment, 'printError'>,
): void {
  for (const { options, with: present, without: absent } of rules) {
    if ((present !== undefined && !isGiven(present)) || (absent !== undefined && isGiven(absent))) continue;
    const when = present ? `with ${present}` : absent ? `without ${absent}` : 'on this command';
    for (const option of options.filter(isGiven)) warnOfIgnored(option, when, env);
  }
}

/** An ignored option is no error, because a script that passes it must keep working. */
export function warnOfIgnored(option: string, when: string, env: Pick<CliEnvironment, 'printError'>): void {
  env.printError(`Warning: ${option} has no effect ${when}.\n`);
}
