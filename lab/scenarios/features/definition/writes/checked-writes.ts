import type { VersionRange } from '../../../../../src/common/status/node-status.ts';
import { type DefinedCall, type Envelope, FORMAT } from '../../../../../src/definition/base/envelope.ts';
import { EXPIRY_TIMER } from '../../../../../src/definition/replica/handlers/idempotency.ts';
import { internalHooks } from '../../../../../src/definition/replica/plugin/plugin.ts';
import { type ApplyMeta, hooks, type TimedMeta } from '../../../../../src/node/base/state-machine.ts';
import { CheckedLedger, type LedgerChecker, whenSettled } from '../checked-ledger.ts';
import { commandsOf, ledgerOptions, type Transfer } from '../ledger.ts';
import { type Emitted, type Outcome, outcomeOf } from '../plain-model.ts';
import { withSlowSchemas } from '../schemas/slow-schemas.ts';
import { bonusIn, type DrawSource, type ErraticDb, erraticOptions, NEW_COMMAND } from './erratic-ledger.ts';
import { type HandlerRun, type HandlerRuns, isNumbered, type NumberedEntry } from './handler-runs.ts';
import { CONVERTING_COMMANDS, converted } from './ledger-schema.ts';
import { correctModel, importIntoModel } from './row-operator.ts';

const PLAIN_CURSOR_LENGTH_MAX = 50;

/**
 * The ledger on a replica with `replicate: 'writes'`. For each entry, the model repeats the leader's handler on the
 * committed state. The applied writes must have the same result, and the digest that the leader's draft had.
 *
 * Each start of a replica draws one of two editions of the code, so any restart can be a deploy or a rollback.
 */
export class CheckedWrites extends CheckedLedger {
  readonly #runs: HandlerRuns;
  readonly #since: number;
  readonly #ofModel: DrawSource;

  /** @param since - The first version whose entries must hold writes. */
  constructor(versions: VersionRange, checker: LedgerChecker, runs: HandlerRuns, since: number) {
    const plain = ledgerOptions(versions, checker.idempotencyMs);
    const isEdited = runs.random.chance(500);
    const ofMachine: DrawSource = { draw: null, bonusOf: () => runs.random.integer(0, 1000) };
    const ofModel: DrawSource = {
      draw: null,
      isModel: true,
      bonusOf: (version) => this.#bonusOf(version) ?? -1,
    };
    super(versions, checker, {
      machine: erraticOptions(plain, isEdited, ofMachine),
      model: erraticOptions(plain, true, ofModel),
    });
    this.#runs = runs;
    this.#since = since;
    this.#ofModel = ofModel;
    const evaluation = runs.recording(withSlowSchemas(this.internals, checker), isEdited, ofMachine);
    Object.assign(this[hooks], internalHooks({ ...this.internals, evaluation }));
  }

  override apply(command: DefinedCall, meta: ApplyMeta): unknown {
    if (isNumbered(command)) return this.#applyWrites(command, meta as TimedMeta);
    if ((meta.version as number) < this.#since) return super.apply(command, meta);
    // Code without the option can append calls, if it is elected before it has applied the activation.
    if (!this.#runs.termsOfOldCode.has(meta.term))
      this.checker.report(`entry ${meta.index} holds a call that its leader has not run`);
    return this.applyMalformed(command, meta);
  }

  /** The first step of an activation applies the writes of all its steps, so the model catches up only at the last. */
  protected override onMigrated(version: number): void {
    if (this.#bonusOf(version + 1) === undefined) super.onMigrated(version);
  }

  #bonusOf(version: number): number | undefined {
    return bonusIn(this.internals.database.tables as ErraticDb, version);
  }

  #applyWrites(numbered: NumberedEntry, meta: TimedMeta): unknown {
    const { run, entry } = this.#runs.open(numbered);
    const { index, term, version, time, timers } = meta;
    const what = `${nameOf(run)} at entry ${index}`;
    const emitted: Emitted[] = [];
    const emit: TimedMeta['emit'] = (stream, event, options) => {
      const sequence = meta.emit(stream, event, options);
      emitted.push([stream, sequence, event]);
      return sequence;
    };
    const watched = { index, term, version, time, timers, emit, stamp: run.stamp } as TimedMeta;
    const expected = this.#repeat(run, watched);
    return whenSettled(
      () => this.machine.apply(entry as DefinedCall, watched),
      (passOn) => {
        const digest = this[hooks].digest?.();
        if (run.index !== index || run.digest !== digest)
          this.checker.report(
            `after ${what}, the state is ${JSON.stringify(digest)}, but the draft had ${JSON.stringify(run.digest)} at entry ${run.index}`,
          );
        this.expect(what, outcomeOf(passOn), expected);
        this.expect(`the events of ${what}`, emitted, this.model.emitted);
        this.compareTables(what);
        this.#checkCursors(what);
      },
    );
  }

  #checkCursors(after: string): void {
    const { cursor } = (this.internals.database.tables as ErraticDb).guests.page({ limit: 1 });
    if (cursor === null) return;
    const isEncrypted = cursor.length > PLAIN_CURSOR_LENGTH_MAX;
    this.expect(`after ${after}, whether cursors are encrypted`, isEncrypted, true);
  }

  /** Runs the handler on the model. Returns the outcome of its entry, or null for a timer that is not due. */
  #repeat(run: HandlerRun, meta: TimedMeta): Outcome | null {
    const { cause, draw } = run;
    this.model.emitted = [];
    this.model.checksUnique = draw.isEdited;
    // The model has no limit on sizes, and a handler that exceeds the limit must end like one that throws.
    this.#ofModel.draw = draw.ending === 'writes-too-much' ? { ...draw, ending: 'throws' } : draw;
    try {
      if (typeof cause === 'string') return cause === EXPIRY_TIMER ? {} : this.model.fire(cause, meta) && {};
      if ('action' in cause) {
        const outcome =
          cause.action === 'import' ? importIntoModel(this.model, cause) : correctModel(this.model, cause);
        this.checker.onApplied(cause.request, outcome);
        return outcome;
      }
      const outcome = this.#repeatCall(cause, draw.isEdited, meta);
      this.checker.onApplied((cause[2] as Transfer).request, outcome);
      return outcome;
    } finally {
      this.#ofModel.draw = null;
    }
  }

  /** The model's handler gets the input as it is after exactly one conversion. */
  #repeatCall(call: Envelope, isEdited: boolean, meta: TimedMeta): Outcome {
    const [format, name, given, ...keyed] = call;
    const sent = given as Transfer;
    const output = CONVERTING_COMMANDS.includes(name) ? converted(sent) : sent;
    const isOutdated = format === FORMAT && output !== sent;
    const commands = [...commandsOf(meta.version as number), ...(isEdited ? [NEW_COMMAND] : [])];
    const once = [format, name, format === FORMAT ? sent : output, ...keyed] as unknown as Envelope;
    const [outcome] = this.model.apply(once, meta, commands, isOutdated);
    if (keyed.length === 0 && !isOutdated) this.checker.onAppliedWithoutKey(sent.request, meta.index);
    return outcome;
  }
}

function nameOf({ cause }: HandlerRun): string {
  if (typeof cause === 'string') return `the timer ${cause}`;
  if (!('action' in cause)) return cause[1];
  return cause.action === 'import' ? 'the import' : 'the correction';
}
