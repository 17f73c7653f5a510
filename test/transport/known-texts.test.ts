import { expect, it } from 'vitest';
import { textAt } from '../../src/transport/known-texts.ts';

const read = (text: string) => textAt(Buffer.from(`<${text}>`, 'latin1'), 1, 1 + text.length);

it('texts of one length that end alike are each read and judged as themselves, again and again', () => {
  const expected = [
    { text: '0123456789abcdef', isName: true, isHexId: true },
    { text: 'x123456789abcdef', isName: true, isHexId: false },
    { text: ' 123456789abcdef', isName: false, isHexId: false },
  ];
  for (const one of [...expected, ...expected]) {
    expect([read(one.text), read(one.text)]).toEqual([one, one]);
    expect(read('\n123456789abcdef')).toBeNull();
  }
});
