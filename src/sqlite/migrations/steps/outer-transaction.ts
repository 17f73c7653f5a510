import { statementsOf } from '../../rules/sql-text.ts';

/**
 * Migration tools run a step inside a transaction, where foreign keys cannot be switched. So some steps commit that
 * transaction, and begin another for the tool to commit. Kontiki runs every step atomically with the keys off, and this
 * function blanks out those two statements. It keeps all offsets.
 *
 * @param scripts - The consecutive parts of one step.
 */
export function withoutOuterTransaction(scripts: readonly string[]): string[] {
  const controls = scripts.flatMap((script, part) =>
    controlsIn(script).map((control) => ({ ...control, part })),
  );
  const [first, last] = [controls[0], controls.at(-1)];
  const result = [...scripts];
  if (first === undefined || first.begins) return result;
  for (const { part, start, text } of last?.begins ? [first, last] : [first]) {
    const script = result[part] as string;
    result[part] = script.slice(0, start) + text.replace(/[^\n]/g, ' ') + script.slice(start + text.length);
  }
  return result;
}

interface Control {
  readonly begins: boolean;
  readonly start: number;
  readonly text: string;
}

const CONTROL = /^(begin( deferred| immediate| exclusive)?|commit|end)( transaction)?$/;

function controlsIn(script: string): Control[] {
  const controls: Control[] = [];
  if (!/\b(begin|commit|end)\b/i.test(script)) return controls;
  for (const { tokens, start, text } of statementsOf(script)) {
    const words = tokens.slice(0, 4).map((token) => token.text);
    if (CONTROL.test(words.join(' '))) controls.push({ begins: words[0] === 'begin', start, text });
  }
  return controls;
}
