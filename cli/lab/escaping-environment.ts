import { printableBlock } from '../../src/platform/printable.ts';
import type { CliEnvironment } from '../environment.ts';

/** The sequences that the lab prints itself: that with which `ProgressLine` begins, and those of `Style`. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are terminal sequences.
const [CLEAR_LINE, CLEAR_LINE_OR_STYLE] = [/(^\r\x1b\[K)/, /(^\r\x1b\[K|\x1b\[(?:1|2|22|31|32|39)m)/];

/**
 * Returns an environment whose output cannot control the terminal, whichever names, traces or errors a lab command quotes. It
 * cannot tell a quoted line break from the command's own, so the code that quotes a name also passes it through `printable`.
 */
export function escapingEnvironment(env: CliEnvironment): CliEnvironment {
  const escaped = (text: string): string =>
    text
      .split(env.colour ? CLEAR_LINE_OR_STYLE : CLEAR_LINE)
      .map((part, at) => (at % 2 === 1 ? part : printableBlock(part, '')))
      .join('');
  return Object.assign(Object.create(env), {
    print: (text: string) => env.print(escaped(text)),
    printError: (text: string) => env.printError(escaped(text)),
  });
}
