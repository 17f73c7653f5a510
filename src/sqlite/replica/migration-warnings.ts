import type { Emit } from '../../node/base/events.ts';
import type { MigrationHooks, MigrationView } from '../../node/base/migrations.ts';
import { type BootService, Change } from '../../node/base/service.ts';
import type { RaftState } from '../../raft/state.ts';

/** Emits each warning about this member's migrations when it first appears. */
export class MigrationWarnings implements BootService {
  readonly watches = Change.cluster | Change.records;
  readonly #migrations: MigrationHooks;
  readonly #emit: Emit;
  #view: MigrationView | null = null;
  #reported: ReadonlySet<string> = new Set();

  constructor(migrations: MigrationHooks, emit: Emit) {
    this.#migrations = migrations;
    this.#emit = emit;
  }

  afterDrain({ appliedIndex, commitIndex }: RaftState): boolean {
    const view = this.#migrations.view();
    if (view === this.#view) return false;
    // A replica that replays its log passes through journals that are long out of date.
    if (commitIndex === 0 || appliedIndex < commitIndex) return true;
    const { warnings, obstacle } = view.status;
    const messages = new Set(obstacle === null ? warnings : [...warnings, obstacle]);
    for (const message of messages)
      if (!this.#reported.has(message)) this.#emit('migration-warning', { message });
    this.#view = view;
    this.#reported = messages;
    return false;
  }
}
