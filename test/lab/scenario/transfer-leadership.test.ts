import { describe, expect, it } from 'vitest';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';

const parseStep = (settings: string) =>
  parseScenario({ file: 'a.yaml', text: `duration: 9s\ntimeline:\n  - {at: 1s, ${settings}}` }).timeline[0];

describe('the scenario key `transfer-leadership`', () => {
  it.each(['n2', '{on: n2}'])(
    'parses the value %s as a leadership transfer (fault kind `hand-over`)',
    (value) => {
      expect(parseStep(`transfer-leadership: ${value}`)?.fault).toEqual({
        kind: 'hand-over',
        on: { kind: 'ids', ids: ['n2'] },
      });
    },
  );

  it.each([
    ['leadr', '', 'found "leadr", expected a selector'],
    ['n9', '', 'found "n9", expected ids from n1 to n3'],
    ['it', '', 'found "it", expected a `when` in this step'],
    ['{on: n9}', '.on', 'found "n9", expected ids from n1 to n3'],
  ])('appears in the path of the validation error for the invalid value %s', (value, below, message) => {
    expect(() => parseStep(`transfer-leadership: ${value}`)).toThrow(
      `timeline[0].transfer-leadership${below}: ${message}`,
    );
  });

  it('counts as a fault, so a scenario with no other fault may expect `settles-within`', () => {
    const text = `duration: 9s\ntimeline: [{at: 1s, transfer-leadership: n2}]\nexpect: {settles-within: 3s}`;
    expect(parseScenario({ file: 'a.yaml', text }).expect.settlesWithinMs).toBe(3_000);
  });
});

it('a timeline step with two faults is rejected', () => {
  expect(() => parseStep('transfer-leadership: n2, crash: n2')).toThrow(
    'expected exactly one fault: partition,',
  );
});

it('the error for an unknown key in a timeline step lists `transfer-leadership`', () => {
  expect(() => parseStep('transfer-leadershp: n2')).toThrow(
    /state-machine, transfer-leadership, membership, group, old-volume, drill, upgrade, consistency, deploy, writer, restore, delete-directory, hang, surge; did you mean transfer-leadership\?/,
  );
});
