import { stripVTControlCharacters } from 'node:util';

/** Splits a program's text into lines, without empty ones and without the characters that could control a terminal. */
export function printableLines(text: string): string[] {
  return stripVTControlCharacters(text)
    .split('\n')
    .map((line) => line.replace(/[\p{Cc}\p{Bidi_Control}]/gu, ' ').trimEnd())
    .filter((line) => line !== '');
}
