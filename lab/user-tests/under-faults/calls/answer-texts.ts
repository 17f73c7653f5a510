import { CommandRefused } from '../../../../src/common/errors.ts';
import { encodeRow } from '../../../../src/definition/tables/row-writer.ts';
import { textOf } from '../cluster/calls.ts';

/** The texts are dropped when they have this many characters. */
const CHARACTERS_MAX = 2_000_000;

/** Remembers the `textOf` a definition's answers. The checks meet each many times, and encoding it is faster than printing it. */
export class AnswerTexts {
  readonly #byEncoding = new Map<string, string>();
  #characters = 0;

  of(answer: unknown): string {
    const key = encodeRow(answer instanceof CommandRefused ? [answer.message, answer.details] : [answer]);
    if (typeof key !== 'string') return textOf(answer);
    return this.#byEncoding.get(key) ?? this.#remember(key, textOf(answer));
  }

  #remember(key: string, text: string): string {
    if (this.#characters > CHARACTERS_MAX) {
      this.#byEncoding.clear();
      this.#characters = 0;
    }
    this.#characters += text.length;
    this.#byEncoding.set(key, text);
    return text;
  }
}
