import { registerHooks } from 'node:module';

/** A check that is inserted into a compiled module as it loads, and records one situation. See `Situations`. */
export interface Probe {
  readonly situation: string;
  readonly file: string;
  readonly at: string;
  readonly when: string | null;
}

interface Insertion {
  readonly offset: number;
  readonly text: string;
}

const build = new URL('../../../', import.meta.url).href;
const reached = new Set<string>();

/** Makes this thread insert the probes into the modules that it imports from now on. */
export function installProbes(probes: readonly Probe[]): void {
  Reflect.set(globalThis, 'kontikiProbe', (situation: string, holds?: () => unknown): void => {
    try {
      if (!reached.has(situation) && (holds === undefined || holds())) reached.add(situation);
    } catch {
      // An outdated condition must not change the run. Its situation is reported as not reached.
    }
  });
  const byUrl = Map.groupBy(probes, ({ file }) => build + file);
  registerHooks({
    load(url, context, nextLoad) {
      const [loaded, own] = [nextLoad(url, context), byUrl.get(url)];
      if (own === undefined) return loaded;
      return { ...loaded, source: withProbes(Buffer.from(loaded.source as string).toString(), own) };
    },
  });
}

/** Returns the situations that have occurred in this thread since the last call. */
export function takeSituations(): string[] {
  const situations = [...reached];
  reached.clear();
  return situations;
}

export function withProbes(code: string, probes: readonly Probe[]): string {
  return insertionsOf(code, probes).reduceRight(
    (result, { offset, text }) => result.slice(0, offset) + text + result.slice(offset),
    code,
  );
}

/** Returns the text to insert for each probe, in order of offset. Leaves out the probes that have no place. */
export function insertionsOf(code: string, probes: readonly Probe[]): Insertion[] {
  return probes.flatMap((probe) => insertionOf(code, probe) ?? []).sort((a, b) => a.offset - b.offset);
}

function insertionOf(code: string, { situation, at, when }: Probe): Insertion | null {
  const found = code.indexOf(at);
  if (found < 0 || code.includes(at, found + 1)) return null;
  const call = `kontikiProbe(${JSON.stringify(situation)}${when === null ? '' : `, () => ${when}`})`;
  let offset = code.lastIndexOf('\n', found) + 1;
  if (/^ *(else )?if \(/.test(code.slice(offset))) offset = afterParentheses(code, offset);
  const line = code.slice(offset, code.indexOf('\n', offset));
  if (/(^|\)|else|try|=>) \{$/.test(line)) return { offset: offset + line.length, text: `${call};` };
  const previous = code.slice(0, offset).replace(/(\n *\/\/.*)*\s*$/, '');
  if (!/([;{}):]|else)$/.test(previous)) return null;
  // The second form and the statement after it are one statement, so it also fits an `if` without braces.
  return { offset, text: /^ *(const|let) /.test(line) ? `${call};` : `if (${call}); else ` };
}

function afterParentheses(code: string, from: number): number {
  let offset = code.indexOf('(', from) + 1;
  for (let depth = 1; depth > 0 && offset < code.length; offset += 1)
    depth += Number(code[offset] === '(') - Number(code[offset] === ')');
  return offset;
}
