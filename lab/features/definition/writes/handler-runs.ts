import { msgpackCodec } from '../../../../src/common/codec/command-codec.ts';
import type { Envelope } from '../../../../src/definition/envelope.ts';
import type {
  Draft,
  DraftContext,
  Evaluated,
  EvaluationHooks,
} from '../../../../src/node/base/evaluation.ts';
import type { Index, Term } from '../../../../src/raft/log/entry.ts';
import type { Stamp } from '../../../../src/storage/library-format.ts';
import { isForeignCommand } from '../../../workload/kv.ts';
import type { SimulatedRandom } from '../../../world/simulated/engine/random.ts';
import { type Draw, type DrawSource, ENTRY_BYTES_MAX } from './erratic-ledger.ts';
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
}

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

  constructor(random: SimulatedRandom) {
    this.random = random;
  }

  open({ run, entry }: NumberedEntry): { readonly run: HandlerRun; readonly entry: unknown } {
    return { run: this.#runs[run] as HandlerRun, entry: codec.decode(entry) };
  }

  /** Returns hooks whose drafts record the ledger's handlers, and pass the key-value map's commands on unchanged. */
  recording(inner: EvaluationHooks, isEdited: boolean, source: DrawSource): EvaluationHooks {
    return {
      ...inner,
      draft: (context) => this.#draftOf(inner, context, isEdited, source),
      isEntryOf: (logged, command) => {
        const { call } = Object(logged);
        return isNumbered(call) && inner.isEntryOf(this.open(call).entry, Object(command).call);
      },
    };
  }

  #draftOf(inner: EvaluationHooks, context: DraftContext, isEdited: boolean, source: DrawSource): Draft {
    let stamp: Stamp | undefined;
    const newStamp = (): Stamp => {
      stamp = context.newStamp();
      return stamp;
    };
    const draft = inner.draft({ ...context, entryBytesMax: ENTRY_BYTES_MAX, newStamp });
    const record = (cause: HandlerRun['cause'], index: Index, evaluate: () => Evaluated): Evaluated => {
      const draw = this.#draw(typeof cause === 'string' ? 'timer' : 'command', isEdited);
      source.draw = draw;
      const evaluated = evaluate();
      source.draw = null;
      const call: NumberedEntry = { run: this.#runs.length, entry: evaluated.entry };
      this.#runs.push({ cause, index, draw, stamp, digest: draft.digest() });
      return { ...evaluated, entry: codec.encode({ call, sentAtMs: 0 }) };
    };
    return {
      dates: draft.dates,
      reset: () => draft.reset(),
      digest: () => draft.digest(),
      fire: (timer, index) => record(timer, index, () => draft.fire(timer, index)),
      correct: (call, index) =>
        record(call.request as GuestCorrection | GuestImport, index, () => draft.correct(call, index)),
      run(bytes, index, isInSession) {
        const command = codec.decode(bytes);
        if (!isForeignCommand(command)) return { entry: bytes, handler: 'kv', rowsRead: 0, rowsWritten: 0 };
        const { call } = Object(command);
        return record(call, index, () => draft.run(codec.encode(call), index, isInSession));
      },
    };
  }

  #draw(kind: 'command' | 'timer', isEdited: boolean): Draw {
    const tip = this.random.integer(0, 100);
    const fails = this.mayFail && this.random.chance(FAILURES_PER_MILLE[kind]);
    const failure = tip < 25 ? 'writes-too-much' : 'throws';
    return { isEdited, tip, ending: fails ? failure : 'returns' };
  }
}

export function isNumbered(call: unknown): call is NumberedEntry {
  return 'run' in Object(call);
}
