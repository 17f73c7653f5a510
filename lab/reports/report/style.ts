import { styleText } from 'node:util';

/** Functions that style terminal text by its meaning, with or without colour. */
export interface Style {
  good(text: string): string;
  bad(text: string): string;
  strong(text: string): string;
  faint(text: string): string;
}

/** Returns a coloured or plain style. The caller decides whether the terminal supports colour. */
export function style(colour: boolean): Style {
  const as =
    (format: Parameters<typeof styleText>[0]) =>
    (text: string): string =>
      colour ? styleText(format, text, { validateStream: false }) : text;
  return { good: as(['bold', 'green']), bad: as(['bold', 'red']), strong: as('bold'), faint: as('dim') };
}
