import { expect, it } from 'vitest';
import { stringAt } from '../../../src/transport/wire/string-cache.ts';

const read = (text: string) => stringAt(Buffer.from(`<${text}>`, 'latin1'), 1, 1 + text.length);

it("strings that collide in the message decoder's string cache are each decoded and validated correctly, on repeated reads too", () => {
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
