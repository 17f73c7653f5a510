// Errors, keys and file names can quote text that an application's users have chosen. Such text must not control the terminal that
// shows it, or look like a line of Kontiki's own.

/** The characters with which text could control a terminal, start a forged line or reorder what is shown. */
const UNSAFE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
/** Matches all of those characters and many others, in less time. */
const BEYOND_PLAIN_ASCII = /[^ -~]/;

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Returns `text` as one line that is safe to print: control characters become `\u001b` and the like. */
export function printable(text: string): string {
  return BEYOND_PLAIN_ASCII.test(text) ? text.replace(UNSAFE, escaped) : text;
}

/** Like `printable`, but keeps tabs and line breaks. Every line after the first is indented, so none can pass for a new message. */
export function printableBlock(text: string, indent = '  '): string {
  return text.replaceAll('\r\n', '\n').replace(UNSAFE, (character) => {
    if (character === '\n') return `\n${indent}`;
    return character === '\t' ? character : escaped(character);
  });
}

/** Returns the code point of a character in Unicode's notation, such as `U+201C`. */
export function codePointOf(character: string): string {
  return `U+${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')}`;
}
