import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { EventMessage } from '../../../src/index.ts';
import { fileStorage } from '../../../src/storage/index.ts';
import { firstWrite } from '../../support/entries.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { until } from '../../support/waiting.ts';
import { Nodes, type Options } from '../nodes.ts';

const nodes = new Nodes();
const published: string[] = [];
const onMessage = (message: unknown): void => void published.push((message as EventMessage).name);
let directory: string;
let quarantine: unknown;

// Leaves a storage that has lost both copies of its hard state.
beforeEach(async () => {
  directory = temporaryFolder();
  quarantine = { directory: `${directory}/damaged-1`, why: expect.stringMatching(/hard.state/) };
  const instance = await fileStorage({ directory }).open({ id: 'n1' });
  await instance.adoptCluster('00000000000000cc');
  await (await instance.openLog('default')).write(firstWrite(1, [{ kind: 'noop', index: 1, term: 1 }]));
  await instance.close();
  for (const name of ['hard-state-1', 'hard-state-2']) await rm(join(directory, name));
  published.length = 0;
  subscribe('kontiki:event', onMessage);
});
afterEach(async () => {
  unsubscribe('kontiki:event', onMessage);
  vi.restoreAllMocks();
  await nodes.close();
});

/** Opens a node on the damaged storage, and closes it once it has reported the quarantine. */
async function run(listeners: (() => void)[], options: Partial<Options> = {}): Promise<void> {
  const seeds = [{ id: 'n2', address: 'n2' }];
  const node = await nodes.open({
    id: 'n1',
    storage: fileStorage({ directory }),
    join: { seeds },
    ...options,
  });
  for (const listener of listeners) node.on('storage-quarantined', listener);
  await until(() => published.includes('storage-quarantined'));
  await node.close();
}

describe.each([0, 1])('the event `storage-quarantined`, with %i listeners,', (count) => {
  const listeners = () => Array.from({ length: count }, () => vi.fn());

  it('reaches each listener once, and causes no process warning', async () => {
    const emitWarning = vi.spyOn(process, 'emitWarning');
    const added = listeners();
    await run(added);
    for (const listener of added) expect(listener.mock.calls).toEqual([[quarantine]]);
    expect(emitWarning).not.toHaveBeenCalled();
  });

  it('is logged once, and published once on the diagnostics channel', async () => {
    const lines: string[] = [];
    await run(listeners(), { logger: pino({ level: 'info' }, { write: (line) => lines.push(line) }) });
    expect(lines.filter((line) => line.includes('are quarantined in'))).toHaveLength(1);
    expect(published.filter((name) => name.startsWith('storage-'))).toEqual(['storage-quarantined']);
  });
});
