import { msgpackCodec } from '../../../../../src/common/codec/command-codec.ts';
import type { Envelope } from '../../../../../src/definition/base/envelope.ts';
import type {
  Draft,
  DraftContext,
  Evaluated,
  EvaluationHooks,
} from '../../../../../src/definition/replica/writes/evaluation.ts';
import { splitEntry } from '../../../../../src/definition/replica/writes/split-entry.ts';
import type { SplitEntry } from '../../../../../src/node/apply/applier.ts';
import type { Index, Term } from '../../../../../src/raft/log/entry.ts';
import type { Stamp } from '../../../../../src/storage/library-format.ts';
import type { Scenario } from '../../../../model/scenario/scenario.ts';
import { isForeignCommand } from '../../../../worlds/workload/kv.ts';
import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import type { Draw, DrawSource } from './erratic-ledger.ts';
import type { GuestCorrection, GuestImport } from './row-operator.ts';

/** The input of a leader's draft for one entry, and its digest afterwards. */
export interface HandlerRun {
  /** A call, a correction, an import, or the name of a timer. */
  readonly cause: Envelope | GuestCorrection | GuestImport | string;
  readonly index: Index;
  readonly draw: Draw;
  readonly stamp: Stamp | undefined;
  readonly digest: string;
}

/** The ledger's part of a log entry: the number of a run, and the entry that the draft returned. */
export interface NumberedEntry {
  readonly run: number;
  readonly entry: Uint8Array;
  /** Present if the node keeps the result encoded. The log does not hold this field. */
  split?: SplitEntry;
}

/** How the ledger is embedded in its group. */
interface Embedding {
  /** The limit of the ledger's entries. A scenario's `commandBytesMax` can be so small that no timer would ever end. */
  readonly entryBytesMax: number;
  readonly hasLargeResults: boolean;
  /** Returns the ledger's part of a command, or undefined if the command belongs to the key-value map. */
  unwrap(command: unknown): unknown;
  wrap(entry: NumberedEntry): unknown;
}

const BESIDE_KV: Embedding = {
  entryBytesMax: 4096,
  hasLargeResults: false,
  unwrap: (command) => (isForeignCommand(command) ? Object(command).call : undefined),
  wrap: (call) => ({ call, sentAtMs: 0 }),
};

export const IN_SERVICE: Embedding = {
  entryBytesMax: 65_536,
  hasLargeResults: true,
  unwrap: (command) => command,
  wrap: (entry) => entry,
};

const FAILURES_PER_MILLE = { command: 100, timer: 200 };
const codec = msgpackCodec<unknown>();

/** Records the handlers that all leaders of a scenario run, so that each replica can repeat the committed ones on its model. */
export class HandlerRuns {
  readonly random: SimulatedRandom;
  /** The terms whose leaders lacked `replicate: 'writes'`. */
  readonly termsOfOldCode = new Set<Term>();
  /** Handlers stop failing after the faults, so that all timers end. */
  mayFail = true;
  readonly #runs: HandlerRun[] = [];
  readonly #embedding: Embedding;
  readonly #weightMax: number;

  constructor({ cluster }: Scenario, random: SimulatedRandom, embedding: Embedding = BESIDE_KV) {
    // Every second member has twice the limit.
    this.#weightMax = 2 * (cluster.limits.requestWeight ?? 0);
    this.#embedding = embedding;
    this.random = random;
  }

  /** A split entry gets its result back, so that the model can check the bytes that the node keeps. */
  open({ run, entry, split }: NumberedEntry): { readonly run: HandlerRun; readonly entry: unknown } {
    const recorded = this.#runs[run] as HandlerRun;
    if (split === undefined) return { run: recorded, entry: codec.decode(entry) };
    const result = codec.decode(entry.subarray(split.resultFrom, split.resultTo));
    return { run: recorded, entry: (split.command as unknown[]).with(3, [1, result]) };
  }

  /** Returns hooks whose drafts record the ledger's handlers, and pass the key-value map's commands on unchanged. */
  recording(inner: EvaluationHooks, isEdited: boolean, source: DrawSource): EvaluationHooks {
    return {
      ...inner,
      draft: (context) => this.#draftOf(inner, context, isEdited, source),
      split: (bytes) => this.#split(bytes),
      isEntryOf: (logged, command) => {
        const { unwrap } = this.#embedding;
        const call = unwrap(logged);
        return isNumbered(call) && inner.isEntryOf(this.open(call).entry, unwrap(command));
      },
    };
  }

  /** The definition's own hook splits nothing here, because the ledger wraps its state machine and its entries. */
  #split(bytes: Uint8Array): SplitEntry | null {
    const command = codec.decode(bytes);
    const call = this.#embedding.unwrap(command);
    if (!isNumbered(call)) return null;
    const split = splitEntry(call.entry);
    if (split === null) return null;
    const offset = Buffer.from(bytes).indexOf(call.entry);
    call.split = split;
    return { command, resultFrom: offset + split.resultFrom, resultTo: offset + split.resultTo };
  }

  #draftOf(inner: EvaluationHooks, context: DraftContext, isEdited: boolean, source: DrawSource): Draft {
    const { entryBytesMax, wrap, unwrap } = this.#embedding;
    let stamp: Stamp | undefined;
    const newStamp = (): Stamp => {
      stamp = context.newStamp();
      return stamp;
    };
    const draft = inner.draft({ ...context, entryBytesMax, newStamp });
    const record = (cause: HandlerRun['cause'], index: Index, evaluate: () => Evaluated): Evaluated => {
      const draw = this.#draw(typeof cause === 'string' ? 'timer' : 'command', isEdited);
      source.draw = draw;
      const evaluated = evaluate();
      source.draw = null;
      const call: NumberedEntry = { run: this.#runs.length, entry: evaluated.entry };
      this.#runs.push({ cause, index, draw, stamp, digest: draft.digest() });
      return { ...evaluated, entry: codec.encode(wrap(call)) };
    };
    const callIn = (bytes: Uint8Array): Envelope | undefined =>
      unwrap(codec.decode(bytes)) as Envelope | undefined;
    return {
      dates: draft.dates,
      reset: () => draft.reset(),
      digest: () => draft.digest(),
      cleanupTimer: () => draft.cleanupTimer(),
      fire: (timer, index) => record(timer, index, () => draft.fire(timer, index)),
      correct: (call, index) =>
        record(call.request as GuestCorrection | GuestImport, index, () => draft.correct(call, index)),
      get mayAwaitSchemas() {
        return draft.mayAwaitSchemas;
      },
      prepare: (member, calls) =>
        draft.prepare(
          member,
          calls.flatMap((bytes) => {
            const call = callIn(bytes);
            return call === undefined ? [] : [codec.encode(call)];
          }),
        ),
      open(member, bytes, isInSession) {
        const call = callIn(bytes);
        if (call === undefined) return () => ({ entry: bytes, handler: 'kv', rowsRead: 0, rowsWritten: 0 });
        const run = draft.open(member, codec.encode(call), isInSession);
        return run && ((index) => record(call, index, () => run(index)));
      },
    };
  }

  #draw(kind: 'command' | 'timer', isEdited: boolean): Draw {
    const tip = this.random.integer(0, 100);
    const fails = this.mayFail && this.random.chance(FAILURES_PER_MILLE[kind]);
    const weightMax = this.#weightMax;
    // A timer has no result that could be too heavy.
    const isHeavy = weightMax > 0 && tip >= 40 && tip < 80 && (kind === 'command' || tip % 3 !== 2);
    const failure = isHeavy ? 'weighs-too-much' : tip < 25 ? 'writes-too-much' : 'throws';
    const { entryBytesMax, hasLargeResults } = this.#embedding;
    const hasLargeResult = hasLargeResults && tip >= 92;
    return { isEdited, tip, ending: fails ? failure : 'returns', hasLargeResult, entryBytesMax, weightMax };
  }
}

export function isNumbered(call: unknown): call is NumberedEntry {
  return 'run' in Object(call);
}
