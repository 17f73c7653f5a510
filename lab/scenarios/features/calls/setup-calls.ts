import type { NodeId } from '../../../../src/raft/identity.ts';
import type { BootstrapMember } from '../../../../src/raft/message.ts';
import type { KvNode } from '../../../worlds/world/simulated/checked-group.ts';
import type { Caller } from './caller.ts';
import { type KvClient, SideCluster, type SideOptions } from './side-cluster.ts';

/** A way to set up one member wrongly. */
interface Mistake {
  /** The member's wrong options, or null if it is not started. */
  readonly options: (self: BootstrapMember, all: readonly BootstrapMember[]) => SideOptions | null;
  readonly isHosted?: true;
  /** The first member's expected diagnosis. `#` stands for its id. */
  readonly says: string;
  /** Whether the other members form a cluster without it, so that it has to give the explanation itself. */
  readonly isLeftOut?: true;
  /** Whether the advice is to empty its storage and to restart the others. */
  readonly wipes?: true;
}

const mistakes: readonly Mistake[] = [
  { options: () => null, says: 'no response yet from #' },
  {
    options: (_, all) => ({ bootstrap: { members: [...all, { id: 'extra', address: 'extra' }] } }),
    says: '# and this replica were given different bootstrap lists .*same `bootstrap` list',
  },
  { options: () => ({ group: 'other' }), says: 'this replica serves other: .*same `group`', isLeftOut: true },
  {
    options: () => ({ group: 'other', bootstrap: undefined }),
    isHosted: true,
    says: '# is a host .*open the group',
  },
  {
    options: (_, all) => ({ bootstrap: undefined, join: { seeds: all } }),
    says: '# has no data, and was opened with `join`: restart # with',
  },
  {
    options: (self) => ({ bootstrap: { members: [self] } }),
    says: 'known to # of the existing cluster.*stop those servers|# belongs to cluster .*stop that one',
    wipes: true,
  },
];

/** A replica explains a bootstrap that takes more than a second, and tells its peers with their next request. */
const EXPLAINS_WITHIN_MS = 1_800;
const READY_WITHIN_MS = 10_000;
/** A call that can never succeed must fail long before this timeout. */
const TIMEOUT_MS = 20_000;
const FAILS_WITHIN_MS = 5_000;

/**
 * Bootstraps a side cluster in which one member is set up wrongly. The others must name that member, and the
 * cluster must form once their advice is followed. Its clients must then learn why their calls cannot succeed.
 */
export async function setUp(caller: Caller): Promise<void> {
  const side = new SideCluster(caller, 3);
  const [first, ...others] = side.members as [BootstrapMember, ...BootstrapMember[]];
  const culprit = caller.pick(others);
  const innocent = others.find((one) => one !== culprit) ?? first;
  const { options, isHosted, says, isLeftOut, wipes = false } = caller.pick(mistakes);
  const coordinator = await side.start(first.id);
  const bystander = await side.start(innocent.id, {}, caller.chance(300));
  const wrong = options(culprit, side.members);
  const misfit = wrong === null ? null : await side.start(culprit.id, wrong, isHosted);
  await caller.sleep(EXPLAINS_WITHIN_MS);
  const expected = says.replaceAll('#', culprit.id);
  if (isLeftOut && misfit !== null) checkDiagnosis(caller, misfit, expected, null);
  else {
    checkDiagnosis(caller, coordinator, expected, wipes ? null : innocent.id);
    checkDiagnosis(caller, bystander, culprit.id, wipes ? null : innocent.id);
  }
  const restarted = wipes ? side.members : [culprit];
  for (const { id } of restarted) await side.stop(id, { wipes: wipes && id === culprit.id });
  const corrected = await Promise.all(restarted.map(({ id }) => side.start(id)));
  if (await becomeReady(caller, wipes ? corrected : [coordinator, bystander, ...corrected]))
    await caller.pick([misdirectClient, replaceCluster, replaceCluster])(caller, side);
  await side.destroy();
}

function checkDiagnosis(caller: Caller, node: KvNode, expected: string, innocent: NodeId | null): void {
  caller.examines('names-the-cause');
  const text = node.status().notReady ?? 'that it is ready';
  if (!new RegExp(expected).test(text) || (innocent !== null && text.includes(innocent)))
    caller.report(
      'names-the-cause',
      `${node.id} had to say /${expected}/ and blame no other member, but said: ${text}`,
    );
}

async function becomeReady(caller: Caller, nodes: readonly KvNode[]): Promise<boolean> {
  try {
    await Promise.all(nodes.map((node) => node.ready({ timeoutMs: READY_WITHIN_MS })));
    return true;
  } catch (error) {
    caller.report('names-the-cause', `a correctly set up cluster did not form: ${error}`);
    return false;
  }
}

async function misdirectClient(caller: Caller, side: SideCluster): Promise<void> {
  const client = side.connect({ group: 'other' });
  // A host may still open the group, so it gives no final refusal.
  const reasons = ['not-served', 'timed-out'];
  const reason = await reasonOf(client.read({ kind: 'read', key: '' }, { timeoutMs: 500 }));
  caller.examines('names-the-cause');
  if (!reasons.includes(reason))
    caller.report('names-the-cause', `a client of a missing group got: ${reason}`);
  await client.close();
}

/** Replaces the cluster under a running client, as a restore does. */
async function replaceCluster(caller: Caller, side: SideCluster): Promise<void> {
  const whenClusterChanges = caller.pick(['fail', 'follow'] as const);
  const client = side.connect({ whenClusterChanges, requestTimeoutMs: TIMEOUT_MS });
  await client.waitForLeader();
  await write(client, 1);
  const { clusterId } = client;
  await side.destroy();
  const nodes = await Promise.all(side.members.map(({ id }) => side.start(id)));
  if (await becomeReady(caller, nodes)) {
    const beganAtMs = caller.nowMs;
    const call = caller.pick([() => write(client, 2), () => client.read({ kind: 'read', key: '' })]);
    const reason = await reasonOf(call());
    const tookMs = caller.nowMs - beganAtMs;
    const follows = whenClusterChanges === 'follow';
    const isRight =
      reason === (follows ? 'success' : 'cluster-changed') && follows !== (client.clusterId === clusterId);
    caller.examines('names-the-cause');
    if (!isRight || tookMs > FAILS_WITHIN_MS)
      caller.report(
        'names-the-cause',
        `a client that should ${whenClusterChanges} when its cluster is replaced got ${reason} after ${tookMs} ms`,
      );
  }
  await client.close();
}

function write(client: KvClient, value: number): Promise<unknown> {
  return client.propose({ kind: 'write', key: '', value });
}

function reasonOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'success',
    (error: unknown) => String(Object(error).reason ?? error),
  );
}
