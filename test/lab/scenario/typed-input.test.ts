import { expect, it } from 'vitest';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';

const clean = `description: ''
duration: 90s
network:
  loss: 5%
  bandwidth: 1000000B
timeline:
  - {at: 0ms, for: 500ms, crash: leader}
`;

it.each([
  ['CR line ends', clean.replaceAll('\n', '\r')],
  ['CRLF line ends and a byte order mark', `\ufeff${clean.replaceAll('\n', '\r\n')}`],
  ['non-breaking spaces', clean.replaceAll(' ', '\u00a0')],
  ['an empty description', clean.replace("''", '')],
  ['a zero without a unit', clean.replace('at: 0ms', 'at: 0')],
  [
    'other spellings of its values',
    clean.replace('90s', '1m30s').replace('5%', '5 %').replace('1000000B', '1MB').replace('500ms', '.5 SEC'),
  ],
])('a scenario with %s equals the clean one', (_, text) => {
  expect(parseScenario(text)).toEqual(parseScenario({ text: clean, file: 'scenario' }));
});

it('a problem in a file with CR line ends is reported at its line', () => {
  expect(() => parseScenario('duration: 5s\rnam: x\r')).toThrow(/^scenario:2:1: found the unknown key "nam"/);
});

it('a name keeps its spaces and capitals', () => {
  expect(parseScenario('duration: 5s\nname: Leader cut').name).toBe('Leader cut');
});

it('parseScenario says what it expects instead of bytes', () => {
  expect(() => parseScenario(Buffer.from(clean) as never)).toThrow(/expected YAML as a string/);
});
