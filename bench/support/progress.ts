// Shows that a section is still at work. The lines go to stderr, so that stdout has only the results.

/** A section that has printed no row for this long prints its current step. */
const SILENCE_MS = 10_000;

let step = 'running';
let reminder: NodeJS.Timeout | null = null;

export async function showingProgress(name: string, section: () => Promise<void>): Promise<void> {
  const startedAt = performance.now();
  const print = (text: string): void =>
    console.error(`  [${name}, ${Math.round((performance.now() - startedAt) / 1000)} s] ${text}`);
  step = 'running';
  reminder = setInterval(() => print(step), SILENCE_MS).unref();
  try {
    await section();
    print('finished');
  } finally {
    clearInterval(reminder);
    reminder = null;
  }
}

/** Names the step that the section begins now. */
export function beginStep(name: string): void {
  step = name;
}

/** Prints a line of results, which also counts as progress. */
export function printResult(line: string): void {
  console.log(line);
  reminder?.refresh();
}
