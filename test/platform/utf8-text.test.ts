import { expect, it } from 'vitest';
import { NotUtf8, utf8Text } from '../../src/platform/bytes/utf8-text.ts';

const TEXT = 'one\r\nZoë 東京 🦉 \ufffd\x1a';

it.each([
  ['without a byte order mark', TEXT],
  ['with a byte order mark', `\ufeff${TEXT}`],
])('UTF-8 %s gives its text', (_, saved) => expect(utf8Text(Buffer.from(saved))).toBe(TEXT));

it.each([
  ['Windows-1252', Buffer.from('one\r\n\r\nZoë!', 'latin1'), 'invalid UTF-8 in line 3'],
  ['a cut character', Buffer.from('one\nZoë').subarray(0, -1), 'invalid UTF-8 in line 2'],
  ['UTF-16LE', Buffer.from('\ufeffone', 'utf16le'), 'invalid UTF-8 in line 1'],
  ['UTF-16BE', Buffer.from('\ufeffone', 'utf16le').swap16(), 'invalid UTF-8 in line 1'],
  ['UTF-16LE without a mark', Buffer.from('one', 'utf16le'), 'a zero byte, as UTF-16 does, in line 1'],
  [
    'UTF-16BE without a mark',
    Buffer.from('one', 'utf16le').swap16(),
    'a zero byte, as UTF-16 does, in line 1',
  ],
  [
    'a line that PowerShell has appended',
    Buffer.from('one\nt\0w\0o\0'),
    'a zero byte, as UTF-16 does, in line 2',
  ],
])('%s is refused with its line', (_, bytes, found) => {
  expect(() => utf8Text(bytes)).toThrow(NotUtf8);
  expect(() => utf8Text(bytes)).toThrow(`has ${found}: save it as UTF-8`);
});
