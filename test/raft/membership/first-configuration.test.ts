import { expect, test } from 'vitest';
import { appendEntries } from '../../support/messages.ts';
import { configurationEntry, votersOf } from '../sample-log.ts';
import { Single } from '../single.ts';

test('an empty replica starts its election timer when its first AppendEntries makes it a voter', () => {
  const n1 = new Single({ entries: [] });
  expect(n1.core.deadline).toBeNull();
  n1.receive(
    'n2',
    appendEntries({ term: 2, prev: [0, 0], entries: [configurationEntry(votersOf('n1', 'n2'))] }),
  );
  const deadline = n1.core.deadline ?? 0;
  expect(deadline).toBeGreaterThanOrEqual(n1.now + 500);
  expect(n1.at(deadline).state.role).toBe('pre-candidate');
});
