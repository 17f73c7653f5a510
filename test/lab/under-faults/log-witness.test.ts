import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type Call, textOf } from '../../../lab/user-tests/under-faults/cluster/calls.ts';
import { LogWitness } from '../../../lab/user-tests/under-faults/cluster/log-witness.ts';
import { withOperation } from '../../../lab/user-tests/under-faults/cluster/sent-command.ts';
import { examineNewInstances } from '../../../lab/user-tests/under-faults/instance/new-instances.ts';
import { Subject } from '../../../lab/user-tests/under-faults/instance/subject.ts';

class Sum {
  total = 0;
  apply(amount: number): void {
    this.total += amount;
  }
  query(): number {
    return this.total;
  }
}

/** One replica stores a command and loses power. A read sees that command at 600 ms, and another replica reports it at 900 ms. */
function checkRead(storedAtMs: number): Promise<unknown> {
  const subject = new Subject({ stateMachine: () => new Sum(), commands: fc.nat() } as never);
  examineNewInstances(subject);
  const witness = new LogWitness(subject, () => 5);
  const entry = {
    kind: 'command',
    index: 1,
    term: 1,
    payload: withOperation(0, subject.codec.encode(5)),
  } as const;
  witness.onWritten([entry]);
  witness.onStoring(entry, true, storedAtMs);
  witness.onApplied('n2', entry, undefined, 900, 'new');
  const unknown = { atMs: 1_000, kind: 'nothing', text: '' } as const;
  const answer = { atMs: 600, kind: 'answer', text: textOf(5) } as const;
  const calls: Call[] = [
    { operation: 0, caller: 'a', kind: 'command', value: 5, calledAtMs: 0, response: unknown },
    { operation: 1, caller: 'b', kind: 'query', value: undefined, calledAtMs: 500, response: answer },
  ];
  return witness.check(calls);
}

it('a read may see a command that its replica stored, but did not report before a power cut', async () => {
  await expect(checkRead(100)).resolves.toMatchObject({ machine: { total: 5 } });
});

it('a read may not see a command before any replica has stored it', async () => {
  await expect(checkRead(700)).rejects.toThrow('matches no state between its call and its return');
});
