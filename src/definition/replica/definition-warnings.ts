import type { BootActions } from '../../node/base/boot.ts';
import { type BootService, Change } from '../../node/base/service.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { DefinedHooks } from '../internals.ts';
import type { EvaluatorParts } from './writes/evaluator.ts';

const CHECK_AFTER_MS = 1000;

/** Emits each of a definition's warnings once, soon after the entry or snapshot that has caused it. */
export class DefinitionWarnings implements BootService {
  readonly watches = Change.cluster | Change.log;
  readonly #hooks: DefinedHooks;
  readonly #applier: EvaluatorParts['applier'];
  readonly #emit: BootActions['emit'];
  readonly #timer: Timer;
  readonly #emitted = new Set<string>();

  constructor(
    hooks: DefinedHooks,
    clock: Clock,
    applier: EvaluatorParts['applier'],
    emit: BootActions['emit'],
  ) {
    this.#hooks = hooks;
    this.#applier = applier;
    this.#emit = emit;
    this.#timer = new Timer(clock);
  }

  afterDrain(): boolean {
    this.#timer.startIfIdle(CHECK_AFTER_MS, this.#check);
    return false;
  }

  readonly #check = (): void => {
    // A replay passes through states whose problems are long solved.
    if (this.#applier.readableIndex === null) return;
    for (const message of this.#hooks.warnings()) {
      if (this.#emitted.has(message)) continue;
      this.#emitted.add(message);
      this.#emit('definition-warning', { message });
    }
  };
}
