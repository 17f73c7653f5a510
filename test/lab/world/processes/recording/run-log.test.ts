import { join } from 'node:path';
import { expect, it } from 'vitest';
import { RunLog } from '../../../../../lab/worlds/world/processes/recording/run-log.ts';
import { RunRecorder } from '../../../../../lab/worlds/world/processes/recording/run-record.ts';
import { temporaryFolder } from '../../../../support/folders.ts';

/** Reads the log and summarizes each entry as its time and source. */
function read(log: RunLog) {
  return [...log.read()].map((one) => {
    if (one.by === 'runner') return `${one.atMs} runner`;
    return one.by === 'world'
      ? `${one.atMs} ${one.observation.replica} ${one.observation.kind}`
      : `${one.atMs} ${one.machine}`;
  });
}

function writesAt(path: string, ...times: number[]) {
  let atMs = 0;
  const recorder = new RunRecorder(path, () => atMs);
  for (atMs of times) recorder.record({ kind: 'persisted', writeId: { boot: 1, sequence: 1 } }, null);
  recorder.close();
}

it('the records of several processes are merged in time order', () => {
  const folder = temporaryFolder();
  const log = new RunLog();
  for (const machine of ['n1', 'n2']) log.addRecordFile(machine, join(folder, machine));
  writesAt(join(folder, 'n1'), 1, 4, 6);
  writesAt(join(folder, 'n2'), 2, 3, 7);
  log.notify(5, () => {});
  expect(read(log)).toEqual(['1 n1', '2 n2', '3 n2', '4 n1', '5 runner', '6 n1', '7 n2']);
});

it("the merged event log puts a killed process's last records before its crash even if their timestamps are later, but keeps a bit-rot event at its own time", () => {
  const folder = temporaryFolder();
  const log = new RunLog();
  log.addRecordFile('n1', join(folder, 'first'));
  writesAt(join(folder, 'first'), 1, 5.5);
  log.addMachineEvent({ atMs: 3, replica: 'n1', kind: 'rotted', what: 'blocks', places: 1 });
  log.addMachineEvent({ atMs: 5, replica: 'n1', kind: 'crashed', power: false });
  log.addRecordFile('n1', join(folder, 'second'));
  writesAt(join(folder, 'second'), 8);
  expect(read(log)).toEqual(['1 n1', '3 n1 rotted', '5.5 n1', '5.5 n1 crashed', '8 n1']);
});
