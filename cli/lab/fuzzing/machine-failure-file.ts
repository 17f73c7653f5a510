import { mkdirSync, realpathSync } from 'node:fs';
import { isAbsolute, relative, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { quote } from '../../../lab/reports/report/replay.ts';
import { replayIn } from '../../../lab/user-tests/under-faults/describe-failure.ts';
import type { StateMachineAtFault } from '../../../lab/user-tests/under-faults/fault.ts';
import { type CliEnvironment, messageOf } from '../../environment.ts';

interface Origin {
  /** The user's module, as `--machine` names it. */
  readonly module: string;
  readonly seed: number;
}

/**
 * Saves a failure of `kontiki fuzz --machine` as a module that adds `replay` to the user's options, and prints the command that
 * runs it. A file that cannot be written causes only a message, because the violation matters more.
 */
export function saveMachineFailure(
  failure: StateMachineAtFault,
  { module, seed }: Origin,
  folder: string,
  env: CliEnvironment,
): void {
  try {
    mkdirSync(folder, { recursive: true });
    const text = [
      '// `kontiki fuzz --machine` has found this failure. Pass it this file to repeat the failure, or pass the default export to',
      '// `underFaults`.',
      '//',
      // Each of these characters would end a comment.
      ...failure.message.split(/[\n\r\u2028\u2029]/).map((line) => `// ${line}`.trimEnd()),
      `import options from ${JSON.stringify(specifierOf(module, folder))};`,
      '',
      `export default { ...options, replay: ${JSON.stringify(replayIn(failure))} };\n`,
    ].join('\n');
    const file = env.writeNewFile(folder, `${failure.kind}-${seed}.mjs`, text);
    env.print(`Saved. To repeat it: kontiki fuzz --machine ${quote(file)}\n`);
  } catch (error) {
    env.printError(
      `The failure could not be saved: ${messageOf(error)}\nKeep its \`replay\` string instead.\n`,
    );
  }
}

/** The import is relative, so that the file works in another checkout. Node.js resolves it from the folder's real path. */
function specifierOf(module: string, folder: string): string {
  const path = relative(realpathSync(folder), realpathSync(module));
  // On Windows, no relative path leads to another drive.
  if (isAbsolute(path)) return pathToFileURL(resolve(path)).href;
  const url = path.split(sep).map(encodeURIComponent).join('/');
  return url.startsWith('../') ? url : `./${url}`;
}
