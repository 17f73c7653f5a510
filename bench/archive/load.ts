// Measures what an archive costs three members at their highest rate of writes, and whether it keeps up with them.
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { newSecret } from '../../src/transport/tcp/tls/secret.ts';
import { callChild, killChild } from '../support/ipc.ts';
import { median } from '../support/percentile.ts';
import { beginStep } from '../support/progress.ts';
import { inScratchDirectory } from '../support/scratch-directory.ts';
import { row } from '../support/table.ts';
import { CommandLine } from './command-line.ts';
import type { MemberReply, MemberRequest } from './member-process.ts';

const IDS = ['n1', 'n2', 'n3'];
const ROUND_MS = 15_000;

/** @param minutes - How long the archive runs through the loss of a leader. With 0, only its cost is measured. */
export function benchArchive(
  scratch: string,
  { rounds, minutes }: { rounds: number; minutes: number },
): Promise<void> {
  return inScratchDirectory({ scratch, name: 'archive', bytesFree: 8e9 }, async (directory) => {
    const ports = await freePorts(IDS.length);
    const [endpoints, secret] = [IDS.map((id, at) => `${id}=127.0.0.1:${ports[at]}`), newSecret()];
    const members = new Map<string, ChildProcess>();
    const ask = (id: string, request: MemberRequest): Promise<MemberReply> =>
      callChild(members.get(id) as ChildProcess, request);
    const open = (id: string): Promise<MemberReply> => {
      const env = { ...process.env, KONTIKI_LOG_LEVEL: 'error' };
      members.set(id, fork(new URL('member-process.js', import.meta.url), { env }));
      return ask(id, { kind: 'open', options: { id, endpoints, secret, directory: join(directory, id) } });
    };
    const counts = (): Promise<MemberReply[]> => Promise.all(IDS.map((id) => ask(id, { kind: 'count' })));
    const rateOver = async (ms: number): Promise<number> => {
      const total = async (): Promise<number> =>
        (await counts()).reduce((sum, { writes }) => sum + writes, 0);
      const [before, beganAt] = [await total(), performance.now()];
      await sleep(ms);
      return (1000 * ((await total()) - before)) / (performance.now() - beganAt);
    };
    const kontiki = new CommandLine(endpoints.join(), secret);
    try {
      await Promise.all(IDS.map(open));
      await rateOver(ROUND_MS);
      if (rounds > 0)
        await compareRates(
          rounds,
          () => rateOver(ROUND_MS),
          (round) => kontiki.archive(join(directory, `a${round}`)),
        );
      if (minutes === 0) return;
      beginStep(`${minutes} minutes with a killed leader`);
      const folder = join(directory, 'long');
      const stop = await kontiki.archive(folder);
      const before = await rateOver(minutes * 30_000);
      const leader = IDS[(await counts()).findIndex(({ isLeader }) => isLeader)] as string;
      await killChild(members.get(leader) as ChildProcess);
      await sleep(5000);
      await open(leader);
      const after = await rateOver(minutes * 30_000);
      await stop();
      console.log(
        `\n${Math.round(before)} writes/s before ${leader} was killed, and ${Math.round(after)} afterwards`,
      );
      console.log((await kontiki.run('inspect', folder)).out);
    } finally {
      await Promise.all([...members.values()].map(killChild));
    }
  });
}

async function compareRates(
  rounds: number,
  measure: () => Promise<number>,
  archive: (round: number) => Promise<() => Promise<unknown>>,
): Promise<void> {
  console.log('\nThe writes/s of three members, without and with an archive');
  row('round', 'without', 'with', 'ratio');
  const ratios: number[] = [];
  for (let round = 1; round <= rounds; round += 1) {
    beginStep(`round ${round}`);
    const without = await measure();
    const stop = await archive(round);
    const archived = await measure();
    await stop();
    ratios.push(archived / without);
    row(String(round), without.toFixed(0), archived.toFixed(0), (archived / without).toFixed(2));
  }
  row('median', '', '', median(ratios).toFixed(2));
}
