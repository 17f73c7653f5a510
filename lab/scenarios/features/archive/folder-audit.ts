import type { Entry } from '../../../../src/raft/log/entry.ts';
import { Catalogue, type Series, type Span } from '../../../../src/service/archive/catalogue.ts';
import { clusterOf, type Moment } from '../../../../src/service/archive/format.ts';
import { type ChosenMoment, chooseMoment, seriesOf, sourceOf } from '../../../../src/service/archive/past.ts';
import { contentsOf } from '../../../../src/service/archive/ranges.ts';
import { RecoveryRefused } from '../../../../src/storage/errors.ts';
import type { VerifiedBackup } from '../../../../src/storage/offline/backup-file.ts';
import { SimulatedDevice } from '../../../worlds/world/simulated/disk/device.ts';
import { SimulatedDisk } from '../../../worlds/world/simulated/disk/disk.ts';
import { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Simulation } from '../../../worlds/world/simulated/engine/simulation.ts';
import { pick } from '../../generators/families.ts';
import { type ArchiveMachine, FOLDER } from './archive-machine.ts';
import type { ArchiveWorld, WrittenMoment } from './written-moments.ts';

const INSTANT = { fromUs: 1, toUs: 1 };

/** An intact moment in a copy of the folder. */
export interface FoundMoment extends Omit<ChosenMoment, 'isAmbiguous'> {
  readonly id: string;
}

export interface FolderCopy {
  readonly catalogue: Catalogue;
  /** In the order of the files. */
  readonly moments: readonly FoundMoment[];
}

const idOf = (file: string, { date }: Moment): string => `${date} in ${file}`;

/** Reads copies of the archive's folder with the production code, and compares them with what the replicas have applied. */
export class FolderAudit {
  /** Checks the content of a moment's group. */
  onRestored: (backup: VerifiedBackup) => Promise<void> = async () => {};
  readonly #simulation: Simulation;
  readonly #machine: ArchiveMachine;
  readonly #world: ArchiveWorld;
  readonly #keepMs: number;
  readonly #random: SimulatedRandom;
  readonly #restored = new Set<string>();
  #copies = 0;

  constructor(simulation: Simulation, machine: ArchiveMachine, keepMs = Infinity) {
    this.#simulation = simulation;
    this.#machine = machine;
    this.#world = machine.world;
    this.#keepMs = keepMs;
    this.#random = simulation.random.stream('the audit of the archive');
  }

  /** Checks the folder as it is now. Each moment is restored in the first copy that has it. */
  async check(): Promise<FolderCopy> {
    const { verdicts, moments: written } = this.#world;
    const due = written.filter((one) => one.isRecorded && !this.#hasExpired(one));
    const copy = await this.#read(this.#copy());
    const { damage } = await contentsOf(copy.catalogue);
    verdicts.require('folder-intact', damage.length === 0, () => `the folder shows damage: ${damage}`);
    const ids = new Set(copy.moments.map(({ id }) => id));
    for (const id of due.map((one) => idOf(one.file, one)))
      verdicts.require('moments-kept', ids.has(id), () => `the recorded moment ${id} is lost`);
    for (const found of copy.moments.filter(({ id }) => !this.#restored.has(id))) {
      this.#restored.add(found.id);
      await this.#restore(copy.catalogue, found);
    }
    return copy;
  }

  /** Each date chooses the last moment up to it, unless it lies in a gap. */
  async checkDates({ catalogue, moments }: FolderCopy): Promise<void> {
    const { verdicts, clock } = this.#world;
    const { clusters } = await contentsOf(catalogue);
    for (const [clusterId, own] of Map.groupBy(moments, ({ span }) => clusterOf(span.head))) {
      const series = await seriesOf(catalogue, clusterId);
      const expect = async (date: number | undefined, expected: FoundMoment | null): Promise<void> =>
        verdicts.requireEqual(
          'moments-kept',
          `the moment for the date ${date}`,
          (await chosenAt(catalogue, series, date))?.moment.date ?? null,
          expected?.moment.date ?? null,
        );
      for (const found of own) await expect(found.moment.date, found);
      for (const [date, found] of clock.setBackMs > 0 ? [] : datesBefore(own)) await expect(date, found);
      if (clusterId === clusters.at(-1)?.clusterId) await expect(undefined, own.at(-1) ?? null);
      verdicts.requireEqual(
        'gaps-explained',
        'the first dates of the ranges',
        clusters.find((one) => one.clusterId === clusterId)?.ranges.map(({ from }) => from),
        own.filter((one, at) => at === 0 || followsGap(one)).map(({ moment }) => moment.date),
      );
    }
  }

  /** Damages or deletes one file in a copy of the folder, which must not have changed since `whole`. */
  async checkDamaged(whole: FolderCopy): Promise<void> {
    const { verdicts, clock } = this.#world;
    const random = this.#random;
    const disk = this.#copy();
    const name = pick(random, whole.catalogue.names);
    const { length } = disk.inspect(`${FOLDER}/${name}`);
    if (length === 0 || random.chance(250)) disk.removeFolder(`${FOLDER}/${name}`);
    else disk.damage(`${FOLDER}/${name}`, random.integer(0, length), 1 << random.integer(0, 8));
    const { catalogue, moments } = await this.#read(disk);
    const ids = new Set(moments.map(({ id }) => id));
    const last = moments.findLast(({ span }) => span.name <= name || span.head.backup === name);
    if (last !== undefined) await this.#restore(catalogue, last);
    const isLost = ({ id }: FoundMoment): boolean => !ids.has(id);
    const lost = whole.moments.find(isLost);
    const own = whole.moments.filter(
      ({ span }) => lost && clusterOf(span.head) === clusterOf(lost.span.head),
    );
    // The loss of the first or the last moments cannot be told from a deletion on purpose, or from a torn end.
    if (lost === undefined || lost === own[0] || own.slice(own.indexOf(lost)).every(isLost)) return;
    const { damage } = await contentsOf(catalogue);
    verdicts.require('folder-intact', damage.length > 0, () => `the damage to ${name} is not reported`);
    if (clock.setBackMs > 0) return;
    const chosen = await chosenAt(
      catalogue,
      await seriesOf(catalogue, clusterOf(lost.span.head)),
      lost.moment.date,
    );
    const isRefused =
      chosen === null || !(await sourceOf(catalogue, chosen)(async () => true).catch(nullIfRefused));
    verdicts.require('folder-intact', isRefused, () => `another moment stands in for the damaged ${lost.id}`);
  }

  /** The state at the beginning of the period must stay too, so a moment expires with the age of its successor. */
  #hasExpired(moment: WrittenMoment): boolean {
    const { moments, runningMs } = this.#world;
    const next = moments[moments.indexOf(moment) + 1];
    return (
      next !== undefined &&
      clusterOf(next.head) === clusterOf(moment.head) &&
      runningMs - next.runningMs >= this.#keepMs
    );
  }

  #copy(): SimulatedDisk {
    const latency = { read: INSTANT, write: INSTANT, sync: INSTANT };
    const device = new SimulatedDevice({
      simulation: this.#simulation,
      name: 'copy',
      random: this.#random,
      latency,
    });
    const disk = new SimulatedDisk(device);
    const files = this.#machine.hardware.disk.copy();
    disk.replace({ ...files, folders: [...new Set([...files.folders, FOLDER])] });
    return disk;
  }

  async #read(disk: SimulatedDisk): Promise<FolderCopy> {
    const process = new SimulatedProcess(this.#simulation, `reader ${++this.#copies} of the archive`);
    const catalogue = await Catalogue.read({ disk: disk.forProcess(process), folder: FOLDER });
    const moments: FoundMoment[] = [];
    for (const series of catalogue.series) {
      const survey = await catalogue.verify(series);
      const foundIn = (span: Span): FoundMoment[] =>
        span.moments.map((moment) => ({ survey, span, moment, id: idOf(span.name, moment) }));
      moments.push(...survey.spans.flatMap(foundIn));
    }
    return { catalogue, moments };
  }

  async #restore(catalogue: Catalogue, found: FoundMoment): Promise<void> {
    const { verdicts, logs, moments } = this.#world;
    const written = moments.find((one) => idOf(one.file, one) === found.id);
    await sourceOf(catalogue, { ...found, isAmbiguous: false })(async ({ groups }) => {
      for (const [at, backup] of groups.entries()) {
        const { clusterId, group } = backup.header;
        let { index } = backup.header;
        for await (const batch of backup.later?.batches() ?? [])
          for (const entry of batch) {
            const applied = logs.at(clusterId, ++index)?.entry;
            verdicts.require(
              'moments-exact',
              applied !== undefined && areEqual(entry, applied),
              () => `the moment ${found.id} has another entry ${index} of ${group} than the replicas`,
            );
          }
        const end = written?.ends[at]?.index;
        const what = `the end of ${group} in the moment ${found.id}`;
        verdicts.requireEqual('moments-exact', what, [index, backup.later?.last.index], [end, end]);
        await this.onRestored(backup);
      }
    });
  }
}

/** Returns the date just before each moment, with the moment that it stands for. */
function datesBefore(moments: readonly FoundMoment[]): (readonly [number, FoundMoment | null])[] {
  return moments.map((found, at) => {
    const [date, before = null] = [found.moment.date - 1, moments[at - 1]];
    return [date, followsGap(found) && before?.moment.date !== date ? null : before];
  });
}

const followsGap = ({ span, moment }: FoundMoment): boolean =>
  moment === span.moments[0] && span.head.gap !== null;

function chosenAt(
  catalogue: Catalogue,
  series: readonly Series[],
  date?: number,
): Promise<ChosenMoment | null> {
  return chooseMoment(catalogue, series, date).catch(nullIfRefused);
}

function nullIfRefused(error: unknown): null {
  if (error instanceof RecoveryRefused) return null;
  throw error;
}

/** An archive has a no-op in the place of a configuration. */
function areEqual(archived: Entry, applied: Entry): boolean {
  if (archived.index !== applied.index || archived.term !== applied.term) return false;
  if (!('payload' in applied)) return archived.kind === 'noop';
  return archived.kind === applied.kind && Buffer.compare(archived.payload, applied.payload) === 0;
}
