// Measures the log storage alone: its backends, shards and codecs, and how it compares with appending to a
// plain file.
import * as fs from 'node:fs';
import { mkdir, mkdtempDisposable } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { nodeClock } from '../src/platform/system/node-clock.ts';
import { fileStorage, type StorageInstance } from '../src/storage/index.ts';
import { fileSystemOf } from './support/file-system.ts';
import { COMMAND_BYTES, orderCommands } from './support/order-commands.ts';
import { median } from './support/percentile.ts';
import { StorageLog } from './support/storage-log.ts';
import { row } from './support/table.ts';

const CALLERS = [1, 16, 64] as const;
const GROUPS = 64;
const SHARDS = [1, 2, 4] as const;
const BACKENDS = ['files', 'level'] as const;
const CODECS = ['none', 'gzip', 'zstd'] as const;
/**
 * The configurations take turns for this many rounds, so that a busy period on the machine affects all of
 * them.
 */
const ROUNDS = 5;
const TURN_MS = 120;
const BATCHES = [1, 128] as const;
const WRITES_PER_TURN = 100;
const PLAIN_ROUNDS = 21;
/**
 * The number of unmeasured warm-up writes. The first thousand writes of a new process take ten times as long.
 */
const WARM_UP_WRITES = 1500;

const clock = nodeClock();
const commands = orderCommands(4096);

/**
 * Runs the `storage` benchmark in a temporary directory under `scratch`, which must be on the disk to
 * measure.
 */
export async function benchStorage(scratch: string): Promise<void> {
  await mkdir(scratch, { recursive: true });
  await using folder = await mkdtempDisposable(join(scratch, 'storage-'));
  const directory = folder.path;
  console.log(`\nThe log storage, commands of ${COMMAND_BYTES} bytes, on ${await fileSystemOf(directory)}`);
  for (const batch of BATCHES) await benchPlain(join(directory, `plain-${batch}`), batch);
  await benchShards(directory);
  for (const commandsPerWrite of [1, 64]) await benchCodecs(directory, commandsPerWrite);
}

/** Compares the log with a plain file, using one writer. Both write the same number of bytes per sync. */
async function benchPlain(directory: string, batch: number): Promise<void> {
  console.log(`\n  Log versus plain file (append and fdatasync), batches of ${batch}: median time per write`);
  const fdatasync = promisify(fs.fdatasync);
  const instance = await fileStorage({ directory }).open({ id: 'n1' });
  const log = await StorageLog.begin(await instance.openLog('g'), commands);
  for (let write = 0; write < WARM_UP_WRITES; write += 1) await log.write(log.request(batch));
  const before = instance.stats();
  await log.write(log.request(batch));
  const bytes = Buffer.alloc(instance.stats().bytesWritten - before.bytesWritten, 'x');
  const fd = fs.openSync(join(directory, 'plain'), 'w');
  let end = 0;
  const plain = async (): Promise<void> => {
    end += fs.writeSync(fd, bytes, 0, bytes.length, end);
    await fdatasync(fd);
  };
  const times: Record<'plain' | 'log', number[]> = { plain: [], log: [] };
  const ratios: number[] = [];
  for (let round = 0; round < PLAIN_ROUNDS; round += 1) {
    const requests = Array.from({ length: WRITES_PER_TURN }, () => log.request(batch));
    const tasks = {
      plain: requests.map(() => plain),
      log: requests.map((request) => () => log.write(request)),
    };
    const medians = { plain: Number.NaN, log: Number.NaN };
    // Alternate which side goes first, because the disk work that one side leaves behind slows down the
    // other.
    for (const side of round % 2 === 0 ? (['plain', 'log'] as const) : (['log', 'plain'] as const)) {
      const taken = await timesOf(tasks[side]);
      times[side].push(...taken);
      medians[side] = median(taken);
    }
    ratios.push(medians.plain / medians.log);
  }
  fs.closeSync(fd);
  await instance.close();
  const us = (ms: number): string => `${Math.round(ms * 1000)} us`;
  row('plain', us(median(times.plain)));
  row('log', us(median(times.log)), `${median(ratios).toFixed(2)} of the plain file's speed`);
}

async function timesOf(tasks: readonly (() => Promise<void>)[]): Promise<number[]> {
  const times: number[] = [];
  for (const task of tasks) {
    const startedAt = clock.now();
    await task();
    times.push(clock.now() - startedAt);
  }
  return times;
}

interface Contender {
  readonly name: string;
  readonly instance: StorageInstance;
  readonly logs: readonly StorageLog[];
}

async function benchShards(directory: string): Promise<void> {
  for (const groups of [GROUPS, 1]) {
    console.log(
      `\n  ${groups} group${groups === 1 ? '' : 's'}: writes/s by number of callers; x is relative to "files, 1 shard"`,
    );
    const contenders: Contender[] = [];
    for (const backend of BACKENDS) {
      for (const shards of SHARDS) {
        const name = `${backend}, ${shards} shard${shards === 1 ? '' : 's'}`;
        const folder = join(directory, `${backend}-${shards}-${groups}`);
        const instance = await fileStorage({ directory: folder, backend, shards }).open({ id: 'n1' });
        contenders.push(await contender(name, instance, groups));
      }
    }
    const byCallers: number[][] = [];
    for (const callers of CALLERS) byCallers.push(await rates(contenders, callers, 1));
    for (const [position, { name, instance }] of contenders.entries()) {
      const cells = byCallers.map((all) => {
        const rate = all[position] ?? Number.NaN;
        return `${thousands(rate)} ${(rate / (all[0] ?? Number.NaN)).toFixed(2)}x`;
      });
      row(name, ...cells);
      await instance.close();
    }
  }
}

async function benchCodecs(directory: string, commandsPerWrite: number): Promise<void> {
  const callers = 64;
  const commandsLabel = commandsPerWrite === 1 ? 'one command' : `${commandsPerWrite} commands`;
  console.log(
    `\n  Codecs, one group, ${callers} callers with ${commandsLabel} per write: writes/s and log size`,
  );
  const contenders: Contender[] = [];
  for (const codec of CODECS) {
    const folder = join(directory, `${codec}-${commandsPerWrite}`);
    contenders.push(
      await contender(codec, await fileStorage({ directory: folder, codec }).open({ id: 'n1' }), 1),
    );
  }
  const measured = await rates(contenders, callers, commandsPerWrite);
  for (const [position, { name, instance }] of contenders.entries()) {
    const rate = measured[position] ?? Number.NaN;
    const { rawBytes, bytesWritten, blocks } = instance.stats();
    row(
      name,
      thousands(rate),
      `${(rate / (measured[0] ?? Number.NaN)).toFixed(2)} of uncompressed`,
      `raw/stored ${(rawBytes / bytesWritten).toFixed(2)}`,
      `${Math.round(bytesWritten / blocks / 1024)} KiB per block`,
    );
    await instance.close();
  }
}

async function contender(name: string, instance: StorageInstance, groups: number): Promise<Contender> {
  const logs: StorageLog[] = [];
  for (let group = 0; group < groups; group += 1) {
    logs.push(await StorageLog.begin(await instance.openLog(`g${group}`), commands));
  }
  return { name, instance, logs };
}

/** Returns the writes per second of each contender, as the median over `ROUNDS` rounds. */
async function rates(
  contenders: readonly Contender[],
  callers: number,
  commandsPerWrite: number,
): Promise<number[]> {
  const samples: number[][] = contenders.map(() => []);
  for (const { logs } of contenders) await rateOf(logs, callers, commandsPerWrite);
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const [position, { logs }] of contenders.entries()) {
      samples[position]?.push(await rateOf(logs, callers, commandsPerWrite));
    }
  }
  return samples.map(median);
}

async function rateOf(
  logs: readonly StorageLog[],
  callers: number,
  commandsPerWrite: number,
): Promise<number> {
  const startedAt = clock.now();
  let writes = 0;
  const call = async (caller: number): Promise<void> => {
    const log = logs[caller % logs.length];
    while (log !== undefined && clock.now() - startedAt < TURN_MS) {
      await log.write(log.request(commandsPerWrite));
      writes += 1;
    }
  };
  await Promise.all(Array.from({ length: callers }, (_, caller) => call(caller)));
  return (writes / (clock.now() - startedAt)) * 1000;
}

function thousands(rate: number): string {
  return Math.round(rate).toLocaleString('en');
}
