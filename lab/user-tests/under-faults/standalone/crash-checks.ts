import { print, printBriefly } from '../../search/print.ts';
import { imagesDuring } from '../disk/crash-points.ts';
import { captureImage, type DirectoryImage, isSameImage } from '../disk/directory-image.ts';
import { type FaultKind, fail } from '../fault.ts';
import { type Checkpoint, Instance } from '../instance/instance.ts';
import { describeCommand, firstDifference, type Reference } from '../instance/reference.ts';
import { CLUSTER, recordsAt } from '../instance/store-driver.ts';
import type { Subject } from '../instance/subject.ts';
import { Views } from './views.ts';

/** One moment at which a process ends, and what its directory may hold then. */
interface Crash {
  /** Completes "after ...". */
  readonly when: string;
  /** The states that may survive. Null is the empty state. */
  readonly allowed: readonly (Checkpoint | null)[];
  /** The bug that a mismatch between the data and the position shows. */
  readonly kind: FaultKind;
  /** Whether an operation is interrupted. `open` may then report damage, which costs only a rebuild. */
  readonly isInterrupted?: boolean;
}

/** The most crash points of one operation that are tried. */
const IMAGES_MAX = 8;

/**
 * Checks what a persistent state machine finds after a crash. One instance applies a command, commits, syncs,
 * restores a snapshot and discards its state, and its directory is copied between and during these steps. A new
 * instance opens each copy, and must have exactly the data and the records of the position that it reports.
 */
export class CrashTrial {
  readonly #subject: Subject;
  readonly #reference: Reference;
  readonly #views: Views;
  /** The images that were opened, with the index of the position that each had, or null if it had none. */
  readonly #checked: { readonly image: DirectoryImage; readonly index: number | null }[] = [];

  constructor(subject: Subject, reference: Reference, queries: readonly unknown[]) {
    this.#subject = subject;
    this.#reference = reference;
    this.#views = new Views(subject, queries);
  }

  /**
   * @param near - The number of commands after which to look for one to interrupt.
   * @throws FaultFound if a check fails.
   */
  async run(near: number): Promise<void> {
    const { commands } = this.#reference;
    if (commands.length === 0) return;
    await this.#views.record(commands);
    await this.#checkBatch();
    const changing = this.#views.changeNear(near);
    if (changing !== null) this.#subject.coverage.crashedChanges += 1;
    const count = changing ?? commands.length - 1;
    const writer = await this.#start(count);
    const before = writer.checkpoint();
    const content = writer.machine.snapshot && writer.machine.restore && (await writer.snapshot()());
    await this.#checkCommit(writer, commands[count] as Uint8Array);
    await this.#checkClose(count);
    for (const bytes of commands.slice(count + 1)) await writer.attempt(bytes);
    await writer.store.sync();
    if (content !== undefined) await this.#checkRestore(writer, content, before);
    await this.#checkDiscard(writer);
  }

  /** Returns an instance that has applied, committed and synced `count` commands. */
  async #start(count: number): Promise<Instance> {
    const instance = new Instance(this.#subject, 1);
    await instance.ready;
    for (const bytes of this.#reference.commands.slice(0, count)) await instance.attempt(bytes);
    await instance.commit();
    await instance.store.sync();
    return instance;
  }

  /** Every other instance commits after each command, but a replica commits once for a batch. */
  async #checkBatch(): Promise<void> {
    const { commands, outcomes } = this.#reference;
    const instance = await this.#start(0);
    if (instance.store.commitsEveryEntry) return;
    instance.defersCommits = true;
    const advice = 'apply() must see the uncommitted changes of earlier commands, and must not undo them';
    for (const [at, bytes] of commands.entries()) {
      const { text } = await instance.attempt(bytes);
      if (text === outcomes[at]?.text) continue;
      const call = `apply(${describeCommand(this.#subject, bytes)})`;
      fail(
        'commit-dependent',
        `${call} returned ${outcomes[at]?.text} after a commit, but ${text} without one: ${advice}`,
      );
    }
    await instance.commit();
    const what = await this.#views.difference(await this.#views.of(instance), commands.length);
    if (what !== null)
      fail('commit-dependent', `${what} differs if the commands share one commit: ${advice}`);
  }

  async #checkCommit(writer: Instance, command: Uint8Array): Promise<void> {
    const { directory, store } = writer;
    const call = `apply(${describeCommand(this.#subject, command)})`;
    const before = writer.checkpoint();
    const synced = { when: 'a crash that follows sync()', kind: 'restart-forgets' } as const;
    await this.#check([captureImage(directory)], { ...synced, allowed: [before] });
    writer.defersCommits = true;
    await writer.attempt(command);
    writer.defersCommits = false;
    const when = `a crash between ${call} and its commit()`;
    await this.#check([captureImage(directory)], { when, allowed: [before], kind: 'applied-twice' });
    const after = writer.checkpoint();
    const committing = await imagesDuring(directory, () => writer.commit());
    const syncing = await imagesDuring(directory, () => store.sync());
    await this.#check(syncing.slice(-1), { ...synced, allowed: [after] });
    const interrupted = { allowed: [before, after], kind: 'position-apart', isInterrupted: true } as const;
    await this.#check(committing, { ...interrupted, when: `a crash during the commit() of ${call}` });
    await this.#check(syncing, { ...interrupted, when: `a crash during the sync() after ${call}` });
  }

  async #checkClose(count: number): Promise<void> {
    const instance = await this.#start(count);
    const allowed = [instance.checkpoint()];
    const command = this.#reference.commands[count] as Uint8Array;
    instance.defersCommits = true;
    await instance.attempt(command);
    await instance.close();
    const when = `a close() between apply(${describeCommand(this.#subject, command)}) and its commit()`;
    await this.#check([captureImage(instance.directory)], { when, allowed, kind: 'applied-twice' });
  }

  async #checkRestore(writer: Instance, content: Uint8Array, restored: Checkpoint): Promise<void> {
    const { directory, store } = writer;
    const old = writer.checkpoint();
    const failing = await this.#start(this.#reference.commands.length);
    await failing.restoreCorrupt(content, restored.count);
    await this.#check([captureImage(failing.directory)], {
      when: 'a restore() whose chunks ended with an error',
      allowed: [old],
      kind: 'position-apart',
      isInterrupted: true,
    });
    const images = await imagesDuring(directory, async () => {
      await writer.restore(content, restored.count);
      await store.sync();
    });
    const when = 'a restore(), a sync() and a restart';
    await this.#check(images.slice(-1), { when, allowed: [restored], kind: 'restore-keeps' });
    const allowed = [old, restored, null];
    await this.#check(images, {
      when: 'a crash during restore()',
      allowed,
      kind: 'position-apart',
      isInterrupted: true,
    });
  }

  async #checkDiscard(writer: Instance): Promise<void> {
    const { directory, store } = writer;
    // The snapshot may have been that of the empty state.
    for (const bytes of this.#reference.commands.slice(writer.checkpoint().count))
      await writer.attempt(bytes);
    await store.sync();
    const allowed = [writer.checkpoint(), null];
    const images = await imagesDuring(directory, async () => {
      await store.discard();
      await store.sync();
    });
    const kept = await this.#views.difference(await this.#views.of(writer), null);
    if (kept !== null)
      fail('discard-keeps', `after discard(), ${kept} differs from that of a new state machine`);
    const when = 'a discard(), a sync() and a restart';
    await this.#check(images.slice(-1), { when, allowed: [null], kind: 'discard-keeps' });
    await this.#check(images, {
      when: 'a crash during discard()',
      allowed,
      kind: 'position-apart',
      isInterrupted: true,
    });
  }

  async #check(images: readonly DirectoryImage[], crash: Crash): Promise<void> {
    const indexes = crash.allowed.map((checkpoint) => checkpoint?.index ?? null);
    const unchecked = images.filter(
      (image) =>
        !this.#checked.some((known) => indexes.includes(known.index) && isSameImage(known.image, image)),
    );
    for (const image of spread(unchecked, IMAGES_MAX)) {
      const instance = new Instance(this.#subject, 1, { image });
      await instance.ready;
      const checkpoint = this.#checkPosition(instance, crash);
      if (checkpoint !== undefined) {
        await this.#checkData(instance, checkpoint, crash);
        this.#checked.push({ image, index: checkpoint?.index ?? null });
      }
      await instance.release();
    }
  }

  /** Returns the state whose position and records `open` has returned, or undefined if it reported damage. */
  #checkPosition(
    { stored }: Instance,
    { when, allowed, kind, isInterrupted }: Crash,
  ): Checkpoint | null | undefined {
    if (stored.kind === 'damaged' && isInterrupted === true) return undefined;
    if ('error' in stored) return fail(kind, `after ${when}, persistence.open() threw ${stored.error}`);
    const positionOf = (state: Checkpoint | null): unknown =>
      state && { index: state.index, term: 1, cluster: CLUSTER };
    const position = stored.kind === 'intact' ? stored.position : null;
    const found = allowed.find((state) => print(positionOf(state)) === print(position));
    if (found === undefined) {
      const expected = allowed.map((state) => printBriefly(positionOf(state))).join(' or ');
      fail(
        kind,
        `after ${when}, persistence.open() returned the position ${printBriefly(position)}, not ${expected}`,
      );
    }
    if (stored.kind === 'empty') return found;
    const { index } = stored.position;
    const expected = recordsAt(index);
    for (const key of new Set([...expected.keys(), ...stored.records.keys()])) {
      const [bytes, wanted] = [stored.records.get(key), expected.get(key)];
      if (bytes !== undefined && wanted?.equals(bytes) === true) continue;
      const problem =
        bytes === undefined ? 'is missing' : wanted === undefined ? 'should be gone' : 'has other bytes';
      fail(
        kind,
        `after ${when}, persistence.open() returned entry ${index}, but the record '${key}' ${problem}. Store the records byte for byte with the position, delete those that are null, and replace all of them in restore()`,
      );
    }
    return found;
  }

  async #checkData(instance: Instance, checkpoint: Checkpoint | null, { when, kind }: Crash): Promise<void> {
    if (checkpoint !== null) instance.resume(checkpoint);
    const view = await this.#views.of(instance);
    const what = await this.#views.difference(view, checkpoint?.count ?? null);
    if (checkpoint === null) {
      if (what !== null)
        fail(kind, `after ${when}, persistence.open() returned null, but ${what} shows earlier data`);
      return;
    }
    const { count } = checkpoint;
    const differs = what ?? (await firstDifference(this.#subject, instance, this.#reference, count));
    if (differs === null) return;
    const start = `after ${when}, persistence.open() returned the position after ${commandsText(count)}`;
    const actual = what === null ? null : await this.#views.countOf(view, count);
    if (actual === null || kind === 'restore-keeps')
      fail(kind, `${start}, but ${what === null ? differs : `${what} differs from what it was there`}`);
    const effect = actual > count ? 'would be applied twice' : 'would be skipped';
    fail(
      kind,
      `${start}, but ${what} shows the data after ${commandsText(actual)}, so a command ${effect}. Store the data and the position in one atomic write, in commit()`,
    );
  }
}

/**
 * Checks a state machine that has files but no `persistence` hook. A restart applies the log to it again, so it must
 * ignore what it wrote earlier.
 */
export async function checkStartsEmpty(
  subject: Subject,
  reference: Reference,
  queries: readonly unknown[],
): Promise<void> {
  const views = new Views(subject, queries);
  await views.record([]);
  const restarted = new Instance(subject, 1, { image: captureImage(reference.instance.directory) });
  const what = await views.difference(await views.of(restarted), 0);
  const differs =
    what === null ? await firstDifference(subject, restarted, reference, 0) : `${what} shows earlier data`;
  if (differs === null) return;
  fail(
    'applied-twice',
    `after a restart, ${differs}. Without the hook \`persistence\`, Kontiki applies the log again: add that hook, or start empty`,
  );
}

/** Returns at most `count` items, evenly spaced. */
function spread<T>(items: readonly T[], count: number): readonly T[] {
  if (items.length <= count) return items;
  return Array.from(
    { length: count },
    (_, at) => items[Math.round((at * (items.length - 1)) / (count - 1))] as T,
  );
}

const commandsText = (count: number): string => (count === 1 ? '1 command' : `${count} commands`);
