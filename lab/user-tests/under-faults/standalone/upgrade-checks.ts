import { hooks } from '../../../../src/node/base/state-machine.ts';
import { FaultFound, fail } from '../fault.ts';
import { firstChangedKey } from '../instance/external-state.ts';
import { BLANK, Instance } from '../instance/instance.ts';
import { describeCommand, findQueryDifference, haveDifferentDigests } from '../instance/reference.ts';
import type { Code, Subject } from '../instance/subject.ts';
import { internalsOf } from '../instance/untyped-machine.ts';

/**
 * Checks the versions of a state machine without a cluster: the new code against the previous code, if there is
 * any, and the migration to the latest version.
 *
 * The two codes may keep their state in different fields, and may answer different queries. States are therefore
 * compared only between instances of the new code, of which one has restored a snapshot of the previous code.
 */
export class UpgradeTrial {
  readonly #subject: Subject;
  readonly #commands: readonly Uint8Array[];
  /** The number of commands after which a snapshot is taken, or the latest version is activated. */
  readonly #switchAfter: number;
  readonly #queries: readonly unknown[];
  /** A cluster has stamps before the upgrade only if the previous code supports them. */
  #hasStamps = true;

  constructor(
    subject: Subject,
    commands: readonly Uint8Array[],
    switchAfter: number,
    queries: readonly unknown[],
  ) {
    this.#subject = subject;
    this.#commands = commands;
    this.#switchAfter = switchAfter;
    this.#queries = queries;
  }

  /** @throws FaultFound if a check fails. */
  async run(): Promise<void> {
    const { hasPrevious, versions } = this.#subject;
    if (hasPrevious) await this.compareCodes();
    if (versions.before < versions.after) await this.checkMigrations();
  }

  async compareCodes(): Promise<void> {
    const previous = await this.#start('previous', 0);
    this.#hasStamps = previous.time.stamps.isActive;
    await this.#compareManifests(previous);
    await this.compareWith(previous);
  }

  async checkMigrations(): Promise<void> {
    const tried = await this.#checkTrial();
    await this.#checkMigration();
    // A change of private state may show only now. The previous check has ruled out `migrate` as the cause.
    if (tried !== null) await this.#compareMigrated(...tried, 'tryMigrate() on one, and migrate() on both');
    await this.#checkSnapshotsAroundMigration();
  }

  /** Checks that both codes behave alike until the activation, given a new instance of the previous code. */
  async compareWith(previous: Instance): Promise<void> {
    await this.#compareResults(previous, 'the previous code', 0);
    if (!(await this.#canExchangeSnapshots())) return;
    await this.#checkOldSnapshots();
    await this.#checkRollback();
  }

  /** Returns an instance that has applied the first `count` commands under the version before the upgrade. */
  async #start(code: Code, count: number, number = 1): Promise<Instance> {
    const instance = new Instance(this.#subject, number, {
      code,
      version: this.#subject.versions.before,
      hasStamps: this.#hasStamps,
    });
    await instance.ready;
    for (const bytes of this.#commands.slice(0, count)) await instance.attempt(bytes);
    return instance;
  }

  /** The log of a real cluster has the commands of the previous definition. */
  async #compareManifests(previous: Instance): Promise<void> {
    if (!this.#subject.isDefined) return;
    const { before, after } = this.#subject.versions;
    const [deployed = [], current = []] = [previous, await this.#start('new', 0)].map(({ machine }) =>
      internalsOf(machine)?.manifestOf(before).split(' '),
    );
    const added = current.find((name) => !deployed.includes(name));
    const removed = deployed.find((name) => !current.includes(name));
    const version = Math.max(after, before + 1);
    if (added !== undefined)
      fail(
        'upgrade-differs',
        `the command ${added} is new. List it in \`versions: { ${version}: { commands } }\``,
      );
    if (removed !== undefined)
      fail(
        'upgrade-differs',
        `version ${before} has the command ${removed}. Keep it, and list it in \`versions: { ${version}: { retired } }\``,
      );
  }

  async #canExchangeSnapshots(): Promise<boolean> {
    const [{ machine: old }, { machine }] = [await this.#start('previous', 0), await this.#start('new', 0)];
    if (old.snapshot !== undefined && machine.restore === undefined)
      fail('upgrade-snapshot', 'the previous code writes snapshots, but the new code has no restore()');
    if (machine.snapshot !== undefined && old.restore === undefined)
      fail('upgrade-snapshot', 'the new code writes snapshots, but the previous code has no restore()');
    return old.snapshot !== undefined && machine.snapshot !== undefined;
  }

  /** Returns an instance of `code` that has restored a snapshot of `writer` after `count` commands. */
  async #copy(writer: Instance, code: Code, count: number): Promise<Instance> {
    const content = await writer.snapshot()();
    const reader = await this.#start(code, 0);
    await reader.restore(content, count, (error) =>
      fail(
        'upgrade-snapshot',
        `the ${code} code cannot restore a snapshot of the ${writer.code} code: ${error}`,
      ),
    );
    return reader;
  }

  /** Applies the commands from position `from` on to `instance`, and to the new code. */
  async #compareResults(instance: Instance, name: string, from: number): Promise<void> {
    const current = await this.#start('new', from);
    for (const bytes of this.#commands.slice(from)) {
      const [{ text }, expected] = [await instance.attempt(bytes), await current.attempt(bytes)];
      const call = `apply(${describeCommand(this.#subject, bytes)})`;
      const kind = name === 'the previous code' ? 'upgrade-differs' : 'upgrade-snapshot';
      if (text !== expected.text)
        fail(kind, `${call} returned ${text} in ${name}, but ${expected.text} in the new code${this.#hint}`);
      if (await haveDifferentDigests(instance, current))
        fail(kind, `after ${call}, digest() differs between ${name} and the new code`);
    }
  }

  get #hint(): string {
    const { before, after } = this.#subject.versions;
    return before === after
      ? '. Declare a new version, and keep the old behaviour until it is active'
      : `, under version ${before}`;
  }

  async #checkOldSnapshots(): Promise<void> {
    for (const count of [this.#switchAfter, this.#commands.length]) {
      if ((await this.#findStateDifference(count)) === null) continue;
      // Find the command after which the states first differ.
      for (let first = 0; first <= count; first += 1) {
        const what = await this.#findStateDifference(first);
        if (what === null) continue;
        const differs = `${what} differs between the new code, and the new code restored from a snapshot of the previous code`;
        if (first === 0) fail('upgrade-snapshot', `before any command, ${differs}`);
        const command = describeCommand(this.#subject, this.#commands[first - 1]);
        fail('upgrade-differs', `after apply(${command}), ${differs}`);
      }
    }
    const count = this.#switchAfter;
    const restored = await this.#copy(await this.#start('previous', count), 'new', count);
    await this.#compareResults(restored, 'the new code restored from a snapshot of the previous code', count);
  }

  async #findStateDifference(count: number): Promise<string | null> {
    const restored = await this.#copy(await this.#start('previous', count), 'new', count);
    // Both have restored a snapshot, so a bug in the new code's own snapshots cannot be the difference.
    return this.#findDifference(await this.#copy(await this.#start('new', count), 'new', count), restored);
  }

  async #checkRollback(): Promise<void> {
    const count = this.#switchAfter;
    const name = 'the previous code restored from a snapshot of the new code';
    const rolledBack = await this.#copy(await this.#start('new', count), 'previous', count);
    await this.#compareResults(rolledBack, name, count);
    const end = this.#commands.length;
    const what = await this.#findDifference(
      await this.#copy(await this.#start('new', end), 'new', end),
      await this.#copy(rolledBack, 'new', end),
    );
    if (what !== null) fail('upgrade-snapshot', `${what} differs after a rollback and a second upgrade`);
  }

  /** Tries the migration on one of two equal instances, and returns them migrated. Null if there is no such hook. */
  async #checkTrial(): Promise<readonly [Instance, Instance] | null> {
    const { after } = this.#subject.versions;
    const tried = await this.#start('new', this.#switchAfter);
    if (tried.machine[hooks]?.tryMigrate === undefined) return null;
    const untried = await this.#start('new', this.#switchAfter);
    const error = await tried.tryMigrationTo(after);
    const changed = await this.#findDifference(tried, untried);
    if (changed !== null)
      fail('migration', `tryMigrate() changes ${changed}. Migrate a copy, or undo the changes`);
    const failAfterTrial = (found: unknown): never => {
      if (error !== null || !(found instanceof FaultFound) || found.fault.kind !== 'migration') throw found;
      fail('migration', `${found.message}, although tryMigrate() had succeeded`);
    };
    await untried.migrateTo(after).catch(failAfterTrial);
    if (error !== null) fail('migration', `tryMigrate() threw ${error}, although migrate() succeeds`);
    await tried.migrateTo(after).catch(failAfterTrial);
    return [tried, untried];
  }

  /** Migrates two instances with different clocks, one of which began from a snapshot, and continues on both. */
  async #checkMigration(): Promise<void> {
    const subject = this.#subject;
    const count = this.#switchAfter;
    const one = await this.#start('new', count, 2);
    const writer = await this.#start(subject.hasPrevious ? 'previous' : 'new', count);
    const canRestore = writer.machine.snapshot !== undefined && one.machine.restore !== undefined;
    const other = canRestore ? await this.#copy(writer, 'new', count) : await this.#start('new', count);
    for (const instance of [one, other]) await instance.migrateTo(subject.versions.after);
    await this.#compareMigrated(one, other, 'migrate()');
  }

  /**
   * Checks the two snapshots that a restart after the activation can restore into a new instance: one that was
   * begun before `migrate` and read after it, and one of the latest version, for which `migrate` does not run.
   */
  async #checkSnapshotsAroundMigration(): Promise<void> {
    const { before, after } = this.#subject.versions;
    const count = this.#switchAfter;
    for (const version of [before, after]) {
      const writer = await this.#start('new', count);
      if (writer.machine.snapshot === undefined || writer.machine.restore === undefined) return;
      await writer.migrateTo(version);
      const read = writer.snapshot();
      await writer.migrateTo(after);
      const name =
        version === before
          ? 'a snapshot that was begun before migrate() and read after it'
          : `a snapshot of version ${after} into a new instance, on which migrate() does not run`;
      const reader = new Instance(this.#subject, 1, { version: BLANK, hasStamps: this.#hasStamps });
      const onError = (error: string): never => fail('migration', `restoring ${name} threw ${error}`);
      await reader.restore(await read(), count, onError, version);
      await reader.migrateTo(after);
      await this.#compareMigrated(writer, reader, `restoring ${name}`);
    }
  }

  /** Compares two instances at the latest version, after `event` and after each remaining command. */
  async #compareMigrated(one: Instance, other: Instance, event: string): Promise<void> {
    const subject = this.#subject;
    const check = async (when: string, difference: string | null): Promise<void> => {
      const what = difference ?? (await this.#findDifference(one, other));
      const call = one.uses.first.migrate ?? one.uses.first.apply;
      const use = call === null ? '' : `; it calls ${call.what}, at ${call.where}`;
      if (what !== null) fail('migration', `${when}, ${what} differs between two state machines${use}`);
      const broken = await subject.awaitInvariant(one);
      if (broken !== null) fail('invariant', `${broken}, ${when}`);
    };
    await check(`after ${event}`, null);
    for (const bytes of this.#commands.slice(this.#switchAfter)) {
      const [{ text }, again] = [await one.attempt(bytes), await other.attempt(bytes)];
      await check(
        `after ${event}, and then apply(${describeCommand(subject, bytes)})`,
        text === again.text ? null : 'the result',
      );
    }
  }

  async #findDifference(one: Instance, other: Instance): Promise<string | null> {
    const subject = this.#subject;
    return (
      firstChangedKey(subject.stateOf(one.machine), subject.stateOf(other.machine)) ??
      (await findQueryDifference(subject, [one, other], this.#queries)) ??
      ((await haveDifferentDigests(one, other)) ? 'digest()' : null)
    );
  }
}
