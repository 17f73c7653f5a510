import { deepStrictEqual, ok } from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Child, freeAddresses, IDS, leaderOf } from './processes.ts';
import type { MemberCalls } from './service-member.ts';

type Member = Child<MemberCalls>;

/** Enough writes for a snapshot of each group, which a member that missed them must install. */
const WRITES = 30;

/** Runs three services as processes, each with its worker thread and the groups `default`, `sql` and `machine`. */
export async function checkService(folder: string): Promise<void> {
  const members = await freeAddresses();
  const started: Member[] = [];
  const start = (id: string): Member => {
    const member: Member = new Child('./service-member.js', { id, directory: join(folder, id), members });
    started.push(member);
    return member;
  };
  try {
    const first = IDS.map(start);
    const leader = await leaderOf(first);
    const [one, other] = first.filter((member) => member !== leader) as [Member, Member];
    await increment(one, 0, WRITES);
    await expectCounts(first, WRITES);
    console.log(`  ${one.id} wrote to all groups, and each member answered from a query process`);

    const token = await leader.ask('hold');
    deepStrictEqual(await one.ask('tryLock'), null);
    const watching = other.ask('changes', 'holder', 2);
    watching.catch(() => {});
    await increment(one, WRITES, WRITES + 1);
    await expectCounts([leader], WRITES + 1);
    await leader.kill();
    await increment(one, WRITES + 1, 2 * WRITES + 1);
    deepStrictEqual(await watching, [leader.id, null]);
    ok(Number(await one.ask('tryLock')) > token);
    console.log(`  ${leader.id} was killed: a watch saw its lease expire, and ${one.id} got its lock`);

    // Without peers, the member first opens its old databases and starts a query process on one of them.
    await Promise.all([one.kill(), other.kill()]);
    const lagging = start(leader.id);
    const stale = await lagging.ask('counts', 'local');
    ok(
      stale.every((count) => Number(count) >= WRITES && Number(count) <= WRITES + 1),
      String(stale),
    );
    const second = [lagging, start(one.id), start(other.id)];
    await expectCounts(second, 2 * WRITES + 1);
    deepStrictEqual(await lagging.ask('installed'), ['default', 'machine', 'sql']);
    console.log(`  all were killed and restarted, and snapshots replaced the open databases of ${leader.id}`);

    for (const member of second) await member.ask('schedule');
    const runs = (await lagging.ask('changes', 'runs/', 4)).map(Number);
    ok(
      runs.every((time, at) => time % 500 === 0 && time > (runs[at - 1] ?? 0)),
      String(runs),
    );
    console.log('  a job of all three ran four occurrences, each once');

    // Windows refuses to delete a database that the closed service still has open.
    await lagging.ask('close');
    await rm(join(folder, lagging.id, 'sql'), { recursive: true });
    await lagging.ask('open');
    await increment(lagging, 2 * WRITES + 1, 2 * WRITES + 2);
    await expectCounts(second, 2 * WRITES + 2);
    for (const member of second) await member.ask('close');
    console.log(`  ${leader.id} closed its worker, and a new one rebuilt the deleted SQL database`);
  } finally {
    await Promise.all(started.map((member) => member.kill()));
  }
}

async function increment(member: Member, from: number, to: number): Promise<void> {
  for (let n = from + 1; n <= to; n += 1) deepStrictEqual(await member.ask('increment'), [n, n, n]);
}

async function expectCounts(members: readonly Member[], n: number): Promise<void> {
  for (const member of members) deepStrictEqual(await member.ask('counts', 'linearizable'), [n, n, n]);
}
