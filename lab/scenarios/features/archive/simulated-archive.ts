import { adminSettings } from '../../../../src/client/admin/admin-options.ts';
import { AdminServers } from '../../../../src/client/admin/admin-servers.ts';
import { type DefinedHooks, definedHooksOf } from '../../../../src/definition/replica/plugin/internals.ts';
import type { Database } from '../../../../src/definition/tables/database.ts';
import { hooks } from '../../../../src/node/base/state-machine.ts';
import type { ClusterId, NodeId } from '../../../../src/raft/identity.ts';
import type { Entry, Index } from '../../../../src/raft/log/entry.ts';
import { sourceOf } from '../../../../src/service/archive/past.ts';
import { parseActivation } from '../../../../src/storage/library-format.ts';
import type { ArchiveSpec } from '../../../model/scenario/archive-spec.ts';
import type { GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { StartingProcess } from '../../../worlds/world/simulated/cluster-extension.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { pick } from '../../generators/families.ts';
import { type OwnHostOptions, OwnHosts, runToEnd } from '../own-hosts/own-hosts.ts';
import { CheckedArchive } from './checked-archive.ts';
import { Customers } from './customers.ts';
import type { FolderCopy } from './folder-audit.ts';
import { HoldAudit } from './hold-audit.ts';
import { checkPastRows, PastAudit } from './past-audit.ts';
import { type Author, RowHistory } from './row-history.ts';
import { GROUP, shop, upgradedShop } from './shop.ts';
import { UndoOperator } from './undo-operator.ts';
import type { Verdicts } from './verdicts.ts';

/** The workload and the archive's faults go on for this long after an upgrade or a restore. */
const AFTER_CHANGE_US = 2_500_000;
/** An idle archive has finished its backups and deletions once it has changed nothing for this long. */
const QUIET_US = 2_200_000;
const PLANS = 4;

/** `workload.archive`: an archive follows a definition, whose rows customers change and an operator puts back. */
export class SimulatedArchive implements Extension {
  readonly #run: SimulatedRun;
  readonly #spec: ArchiveSpec;
  readonly #hosts: OwnHosts;
  readonly #archive: CheckedArchive;
  readonly #verdicts: Verdicts;
  readonly #holds: HoldAudit;
  readonly #customers: Customers;
  readonly #operator: UndoOperator;
  readonly #random: SimulatedRandom;
  readonly #histories = new Map<ClusterId, RowHistory>();
  /** The authors of the entries that a restored cluster has from the former one. */
  #replayed = new Map<Index, Author>();
  #workload: Promise<unknown> = Promise.resolve();
  #undos: Promise<unknown> = Promise.resolve();
  #phase: 'faults' | 'restoring' | 'healed' = 'faults';
  #isUpgraded = false;
  #activatedAt: Index = 0;

  constructor(run: SimulatedRun, spec: ArchiveSpec) {
    this.#run = run;
    this.#spec = spec;
    this.#hosts = new OwnHosts(run, 'shop', [GROUP]);
    const { members } = this.#hosts;
    this.#archive = new CheckedArchive(run, spec, {
      members,
      group: GROUP,
      connect: (settings) => new AdminServers(settings),
    });
    this.#verdicts = this.#archive.world.verdicts;
    this.#holds = new HoldAudit(run, this.#archive);
    this.#customers = new Customers(run, members);
    this.#operator = new UndoOperator(this.#verdicts, adminSettings(this.#customers.connect(null, 20)));
    this.#random = run.simulation.random.stream('the shop');
    this.#archive.audit.onRestored = (backup) =>
      checkPastRows(this.#verdicts, this.#rowsOf(backup.header.clusterId), backup);
  }

  onProcessStart({ machine, process }: StartingProcess): undefined {
    this.#hosts.start(machine, process, () => this.#optionsOf(machine));
  }

  drive(): GroupDriver {
    const start = (): void => {
      const goesOn = (): boolean => this.#phase !== 'healed';
      this.#workload = Promise.all([null, 'web'].map((caller) => this.#customers.call(caller, goesOn, 100)));
      this.#archive.start((copy) => {
        this.#undos = this.#undos.then(() => this.#undoOne(copy));
      });
    };
    return { checkers: this.#verdicts.checkers, start };
  }

  async heal(): Promise<void> {
    const missed = await runToEnd(this.#run, async () => {
      if (this.#spec.upgrade) await this.#upgrade();
      if (this.#spec.restore) await this.#restore();
      await this.#archive.heal();
      this.#phase = 'healed';
      await Promise.all([this.#workload, this.#undos]);
      await this.#undoLatest();
      await this.#checkIdle();
      await this.#holds.checkReleased('the archive has every entry');
      await this.#customers.call(null, (calls) => calls < 2);
      await this.#checkPast(await this.#archive.finish());
      await this.#holds.checkExpiry(async () => {
        await this.#customers.call(null, (calls) => calls < 3);
        for (const { id } of this.#hosts.members)
          await this.#hosts.call(id, GROUP, (node) => node.snapshot());
      });
      await this.#hosts.close();
    });
    this.#verdicts.require(
      'archive-catches-up',
      missed === null,
      () => `the archive did not finish ${missed}`,
    );
  }

  get #clusterId(): ClusterId {
    return this.#archive.world.logs.clusters.get(GROUP) ?? '';
  }

  #rowsOf(clusterId: ClusterId): RowHistory {
    return this.#histories.getOrInsertComputed(clusterId, () => new RowHistory());
  }

  #pastIn(copy: FolderCopy, clusterId = this.#clusterId): PastAudit {
    return new PastAudit(this.#verdicts, this.#rowsOf(clusterId), copy, clusterId);
  }

  async #undoOne(copy: FolderCopy): Promise<void> {
    const past = this.#pastIn(copy);
    if (past.dates.size === 0 || this.#phase !== 'faults') return;
    const plan = await past.checkedPlan(pick(this.#random, [...past.dates.keys()].slice(-3)));
    await this.#operator
      .undo(plan, this.#rowsOf(plan.clusterId))
      .catch((error) => this.#customers.excuse(error));
  }

  /** Nothing else writes now, so undoing the latest commands from the last one back must bring back all rows. */
  async #undoLatest(): Promise<void> {
    await this.#archive.catchUp();
    const rows = this.#rowsOf(this.#clusterId);
    const from = rows.lastIndex;
    await this.#customers.call(null, (calls) => calls < 4);
    await this.#archive.catchUp();
    for (const index of [...rows.authors.keys()]
      .filter((one) => one > from)
      .slice(-2)
      .reverse()) {
      const past = this.#pastIn(await this.#archive.audit.check());
      if (!past.dates.has(index)) return;
      const plan = await past.checkedPlan(index);
      await this.#operator.undo(plan, rows);
      // A later deletion of a missing row counts as a write, and keeps that row from being undone.
      if (plan.tables.values().some((own) => own.values().some(({ laterIndex }) => laterIndex !== null)))
        return;
      const what = `the rows after the undo of entry ${index}`;
      this.#verdicts.requireEqual('undo-exact', what, rows.rowsAt(rows.lastIndex), rows.rowsAt(index - 1));
      await this.#archive.catchUp();
    }
  }

  async #checkIdle(): Promise<void> {
    const { machine, audit, world } = this.#archive;
    const { simulation } = this.#run;
    const require = (holds: boolean, what: string): void =>
      this.#verdicts.require('archive-catches-up', holds, () => what);
    await this.#archive.catchUp();
    const hasBackup = (): boolean => (world.moments.at(-1)?.head.groups[0]?.index ?? 0) >= this.#activatedAt;
    require(await this.#archive.until(
      hasBackup,
    ), 'the archive takes no backup after the activation of a version');
    for (let [changes, rounds] = [-1, 0]; changes !== machine.changes; rounds += 1) {
      require(rounds < 6, 'the archive goes on writing, although the cluster is idle');
      changes = machine.changes;
      await simulation.sleep(QUIET_US);
    }
    const { moments } = await audit.check();
    const oldestMs = (moments.at(-1)?.moment.runMs ?? 0) - (this.#spec.keepMs ?? Infinity);
    const heads = new Set(moments.map(({ survey }) => survey.series.files[0].head));
    const old = [...heads].filter(
      ({ groups, runMs }) => groups[0]?.clusterId === this.#clusterId && runMs <= oldestMs,
    );
    require(old.length <= 1, `the archive keeps ${old.length} backups from before the period of \`keepMs\``);
  }

  async #checkPast(copy: FolderCopy): Promise<void> {
    for (const clusterId of this.#histories.keys()) {
      const past = this.#pastIn(copy, clusterId);
      await past.checkHistories(this.#random);
      for (let left = PLANS; left > 0 && past.dates.size > 0; left -= 1)
        await past.checkedPlan(pick(this.#random, [...past.dates.keys()]));
    }
  }

  async #upgrade(): Promise<void> {
    this.#isUpgraded = true;
    for (const { id } of this.#hosts.members) await this.#hosts.restart(id, () => this.#optionsOf(id));
    await this.#archive.until(() => this.#activatedAt > 0);
    await this.#run.simulation.sleep(AFTER_CHANGE_US);
  }

  /** Replaces the cluster by one of the archive's moments, while the archive goes on. */
  async #restore(): Promise<void> {
    this.#phase = 'restoring';
    await this.#undos;
    const { catalogue, moments } = await this.#archive.audit.check();
    if (moments.length === 0) return;
    const former = this.#clusterId;
    const found = pick(this.#random, moments);
    const index = found.moment.ends[0]?.index ?? 0;
    const source = sourceOf(catalogue, { ...found, isAmbiguous: false });
    const original = this.#rowsOf(former);
    const onRestored = (): void => {
      this.#replayed = new Map([...original.authors].filter(([one]) => one <= index));
      this.#activatedAt = 0;
    };
    await this.#hosts.restore(source, onRestored, (id) => this.#optionsOf(id));
    await this.#archive.until(
      () => this.#clusterId !== former && this.#rowsOf(this.#clusterId).lastIndex > index,
    );
    const restored = this.#rowsOf(this.#clusterId);
    if (restored.has(index))
      this.#verdicts.requireEqual(
        'moments-exact',
        `the rows restored from ${found.id}`,
        restored.rowsAt(index),
        original.rowsAt(index),
      );
    await this.#run.simulation.sleep(AFTER_CHANGE_US);
  }

  #onApplied(clusterId: ClusterId, entry: Entry, database: Database): void {
    const { index } = entry;
    const rows = this.#rowsOf(clusterId);
    rows.add(index, database);
    const changes = rows.changesOf(index);
    const isMigration = entry.kind === 'session' && parseActivation(entry.payload)?.stateMachine === 2;
    if (isMigration) this.#activatedAt = index;
    if (changes.length === 0) return;
    const serial = Object(database.tables).lastCall.get();
    const author = this.#replayed.get(index) ?? this.#customers.authors.get(serial);
    this.#customers.authors.delete(serial);
    rows.authors.set(
      index,
      author ?? { handler: isMigration ? '#migration' : '#undo', caller: null, user: null },
    );
    if (author === undefined && !isMigration) this.#operator.onApplied(index, changes);
  }

  #optionsOf(id: NodeId): OwnHostOptions {
    const stateMachine = (this.#isUpgraded ? upgradedShop : shop).create();
    const { database } = definedHooksOf(stateMachine[hooks]) as DefinedHooks;
    return {
      serveAdmin: { insecure: true },
      skippedMs: () => this.#holds.skippedMs,
      groups: () => ({
        stateMachine,
        serveClients: true,
        versionActivation: 'automatic',
        observer: (observation) => {
          const clusterId = this.#archive.world.logs.observe(id, GROUP, observation);
          if (observation.kind === 'step') this.#holds.onStep(id, observation.state);
          if (observation.kind === 'applied' && clusterId !== null)
            this.#onApplied(clusterId, observation.entry, database);
        },
      }),
    };
  }
}
