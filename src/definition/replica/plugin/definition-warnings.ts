import { type BootService, Change } from '../../../node/base/service.ts';
import type { PluginBoot, PluginNode } from '../../../node/runtime/plugin.ts';
import { Timer } from '../../../platform/timer.ts';
import type { DefinedHooks } from './internals.ts';

const CHECK_AFTER_MS = 1000;

/** Emits each of a definition's warnings once, soon after the entry or snapshot that has caused it. */
export class DefinitionWarnings implements BootService {
  readonly watches = Change.cluster | Change.log;
  readonly #hooks: DefinedHooks;
  readonly #applier: PluginNode['applier'];
  readonly #emit: PluginNode['emit'];
  readonly #timer: Timer;
  readonly #emitted = new Set<string>();

  constructor(hooks: DefinedHooks, { applier }: PluginNode, { clock, actions }: PluginBoot) {
    this.#hooks = hooks;
    this.#applier = applier;
    this.#emit = actions.emit;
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
