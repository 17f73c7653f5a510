import { Coordinator, coordination } from '../../../../src/coordination/index.ts';
import { RaftNode } from '../../../../src/node/raft-node.ts';
import { messageOf } from '../../../../src/platform/thrown-value.ts';
import { recoverGroup, restoreGroup } from '../../../../src/service/backup/single-group.ts';
import { fileStorage, type RestoreOptions, type StoragePlatform } from '../../../../src/storage-api/index.ts';
import { memoryNetwork } from '../../../../src/transport/index.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { DiskCopy } from '../../../worlds/world/simulated/hardware.ts';
import { SERVICE_DIRECTORY } from '../../../worlds/world/simulated/service/service-process.ts';
import { pick } from '../../generators/families.ts';
import { diskWithFile, runTool } from '../drills/workbench.ts';
import { checkSuccession, DEFAULT_TTL_MS, type Grant, showsLockUse, takeGrant } from './grants.ts';

const MEMBER = { id: 'alone', address: 'alone:1' };
const BACKUP = '/backup';
const OUT = '/group';
/** A restore must ask before it waits for this lease. */
const LONG_TTL_MS = 90_000;

type Layout = Pick<RestoreOptions, 'backend' | 'shards'>;
type Create = (options: Pick<RestoreOptions, 'out' | 'members' | 'platform'>) => Promise<unknown>;

/** The moment at which the former service has stopped. */
interface Outset {
  readonly layout: Layout;
  readonly grant: Grant;
  readonly nowMs: number;
  readonly wall: number;
}

interface Life {
  readonly grant: Grant;
  readonly showsLockUse: boolean;
  readonly backup: Uint8Array;
}

/**
 * Recovers the keys and locks of a survivor as a single group, and then restores one backup of that group twice. Each new
 * cluster must grant higher tokens than the one before it, and only once that one's holder has given up.
 */
export class GroupRestores {
  readonly #outset: Outset;
  readonly #random: SimulatedRandom;
  readonly #ttlMs: number;
  /** The time that the earlier runs of the operator's machine have taken. */
  #elapsedMs = 0;

  constructor(outset: Outset, random: SimulatedRandom) {
    this.#outset = outset;
    this.#random = random;
    this.#ttlMs = pick(random, [DEFAULT_TTL_MS, 25_000, LONG_TTL_MS]);
  }

  /** Returns the violation, or null. */
  async check(survivor: DiskCopy): Promise<string | null> {
    try {
      const recovered = await this.#live(survivor, recover);
      // Data from before the first lock may not show which state machine it belongs to.
      if (recovered.showsLockUse) assertSuccession(this.#outset.grant, recovered.grant);
      let former = recovered.grant;
      for (let round = 0; round < 2; round += 1) {
        const { grant } = await this.#live(diskWithFile(BACKUP, recovered.backup), this.#restore);
        assertSuccession(former, grant);
        former = grant;
      }
      return null;
    } catch (error) {
      return `as a single group, a new cluster ${messageOf(error)}`;
    }
  }

  readonly #restore: Create = async (given) => {
    const options = { ...given, ...this.#outset.layout, backup: BACKUP };
    if (this.#ttlMs !== LONG_TTL_MS) return restoreGroup(options);
    const refusal = await restoreGroup(options).then(() => '', messageOf);
    if (!refusal.includes('--wait-for-leases')) throw new Error('did not ask about a long lease');
    return restoreGroup({ ...options, waitForLeases: true });
  };

  /** Creates a cluster of one member, and runs it on the operator's machine. */
  async #live(disk: DiskCopy, create: Create): Promise<Life> {
    const { outcome, durationUs } = await runTool(disk, this.#random, async (own) => {
      const begunAt = own.clock.now();
      const sinceOutset = (): number => this.#elapsedMs + own.clock.now() - begunAt;
      const platform = { ...own, clock: { ...own.clock, wall: () => this.#outset.wall + sinceOutset() } };
      await create({ out: OUT, members: [MEMBER], platform });
      return this.#use(platform, () => this.#outset.nowMs + sinceOutset());
    });
    this.#elapsedMs += durationUs / 1000;
    if (outcome?.status === 'fulfilled') return outcome.value;
    throw new Error(`failed: ${messageOf(outcome?.reason ?? 'it did not end')}`);
  }

  /** The backup shows the lock unless its lease has the default length. */
  async #use(platform: StoragePlatform, nowMs: () => number): Promise<Life> {
    const { clock, random } = platform;
    const node = await RaftNode.open({
      id: MEMBER.id,
      storage: fileStorage({ directory: `${OUT}/${MEMBER.id}`, ...this.#outset.layout, platform }),
      transport: memoryNetwork().transport(MEMBER.address),
      platform: { clock, random },
      ...coordination({ platform: { clock } }),
    });
    const coordinator = new Coordinator(node, { platform: { clock } });
    const chunks: Uint8Array[] = [];
    const backUp = async (): Promise<void> => {
      for await (const chunk of node.backup()) chunks.push(chunk);
    };
    const isShown = this.#ttlMs !== DEFAULT_TTL_MS;
    const grant = await takeGrant(coordinator, nowMs, {
      ttlMs: this.#ttlMs,
      ...(isShown && { whileHeld: backUp }),
    });
    if (!isShown) await backUp();
    const life = { grant, showsLockUse: await showsLockUse(coordinator), backup: Buffer.concat(chunks) };
    await coordinator.close();
    await node.close();
    return life;
  }
}

const recover: Create = async (given) => {
  const options = { ...given, survivors: [SERVICE_DIRECTORY], group: 'default' };
  const { account } = await recoverGroup(options);
  return recoverGroup({ ...options, confirm: account.phrase });
};

function assertSuccession(former: Grant, next: Grant): void {
  const violation = checkSuccession(former, next, true);
  if (violation !== null) throw new Error(violation);
}
