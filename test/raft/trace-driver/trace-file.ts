/**
 * One block of a trace. A trace is a cluster test written as plain text, in blocks separated by blank lines.
 * Each block has comment lines (the narration), commands, and the output of those commands.
 *
 *     # S3 misses entry 5, so it commits on S1 and S2 alone.
 *     drop S1->S3
 *     deliver S1->S2 S2->S1
 *     ----
 *     S2->S1 AppendEntriesResponse term=1 accepted matchIndex=5 verifiedIndex=5
 *     S1 commitIndex 4 -> 5
 *
 * The format is modelled on etcd's `testdata`. The test runner generates the output below `----`, and the
 * author of the trace checks that it is correct Raft behaviour.
 */
export interface TraceBlock {
  readonly narration: readonly string[];
  readonly commands: readonly TraceCommand[];
  readonly output: readonly string[];
}

export interface TraceCommand {
  readonly text: string;
  /** The 1-based line number, for error messages. */
  readonly line: number;
}

const divider = '----';
/** The output of a block whose commands changed nothing. */
export const nothingChanged = 'ok';

export class TraceError extends Error {
  constructor(file: string, line: number, message: string) {
    super(`${file}:${line}: ${message}`);
    this.name = 'TraceError';
  }
}

export function parseTrace(file: string, text: string): TraceBlock[] {
  const blocks: TraceBlock[] = [];
  const lines = text.split('\n');
  let at = 0;
  while (at < lines.length) {
    if (lines[at]?.trim() === '') {
      at += 1;
      continue;
    }
    const narration: string[] = [];
    const commands: TraceCommand[] = [];
    const output: string[] = [];
    let divided = false;
    for (let line = lines[at]; line !== undefined && line.trim() !== ''; line = lines[at]) {
      at += 1;
      if (divided) output.push(line);
      else if (line === divider) divided = true;
      else if (line.startsWith('#') && commands.length === 0) narration.push(line);
      else if (line.startsWith('#')) throw new TraceError(file, at, 'narration after a command');
      else commands.push({ text: line, line: at });
    }
    if (divided && commands.length === 0) {
      throw new TraceError(file, at, `no command above this ${divider}`);
    }
    blocks.push({ narration, commands, output });
  }
  return blocks;
}

export function printTrace(blocks: readonly TraceBlock[]): string {
  const texts = blocks.map(({ narration, commands, output }) => {
    const input = [...narration, ...commands.map(({ text }) => text)];
    return (commands.length === 0 ? input : [...input, divider, ...output]).join('\n');
  });
  return `${texts.join('\n\n')}\n`;
}

/**
 * Runs the commands of a trace, and returns its blocks with fresh output. `execute` runs one command and
 * returns its output lines.
 */
export function replay(
  file: string,
  blocks: readonly TraceBlock[],
  execute: (command: string) => string[],
): TraceBlock[] {
  return blocks.map((block) => {
    const output: string[] = [];
    for (const { text, line } of block.commands) {
      try {
        output.push(...execute(text));
      } catch (error) {
        const message = error instanceof Error ? error.message : String(error);
        throw new TraceError(file, line, `${text}: ${message}`);
      }
    }
    return { ...block, output: output.length === 0 ? [nothingChanged] : output };
  });
}
