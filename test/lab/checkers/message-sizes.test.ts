import { expect, it } from 'vitest';
import { MessageSizes } from '../../../lab/worlds/checkers/raft/message-sizes.ts';

function sent(index) {
  const entries = [{ index, term: 1, kind: 'command', payload: Uint8Array.of(1) }];
  return { kind: 'sent', envelope: { to: { id: 'n2' }, message: { kind: 'AppendEntries', entries } } };
}

function verdictOf(observations) {
  const checker = new MessageSizes();
  const step = { kind: 'step', state: { options: { messageBytesMax: 1000 } } };
  return [...observations, step]
    .map((observation) => checker.observe({ kind: 'replica', replica: 'n1', observation }))
    .at(-1);
}

it('three small messages are wasteful, unless their entries were appended one after another', () => {
  const write = { kind: 'write' };
  expect(verdictOf([sent(1), sent(2), sent(3), write])).toContain('that fit in one');
  expect(verdictOf([sent(1), write, sent(2), write, sent(3), write])).toBeNull();
});
