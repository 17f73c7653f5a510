import { InvalidOptions } from '../../common/errors.ts';
import { sharedByCopies } from '../../platform/copies.ts';
import { hooks, type StateMachineHooks } from '../base/state-machine.ts';

/** `restored` is the state after an `open` that has failed: the object holds a snapshot, and no node uses it. */
const uses = sharedByCopies('stateMachineUses', new WeakMap<object, 'used' | 'restored'>());

const USED =
  'stateMachine: another node has used this object, so it would apply the log to a state that already has its effects. ' +
  'Create a new one for each `open`, as with `definition.create()`';

/** Reserves a state machine for one node. */
export class StateMachineClaim {
  readonly #key: object;
  /** Such a state machine resumes from its own position, so a later node may use it. */
  readonly #isPersistent: boolean;
  #hasSnapshot: boolean;

  /** @throws InvalidOptions if another node has used the state machine. */
  constructor(
    stateMachine: { readonly [hooks]?: StateMachineHooks | undefined },
    plugin: object | undefined,
  ) {
    // A wrapper passes on the plugin of its state machine, and so is recognized too.
    this.#key = plugin ?? stateMachine;
    if (uses.get(this.#key) === 'used') throw new InvalidOptions([USED]);
    this.#isPersistent = stateMachine[hooks]?.persistence !== undefined;
    this.#hasSnapshot = uses.has(this.#key);
    uses.set(this.#key, 'used');
  }

  /** @throws InvalidOptions if the object holds the snapshot of a failed `open`, and this storage has none to replace it. */
  onStateOpened(isRestored: boolean): void {
    if (this.#hasSnapshot && !isRestored) throw new InvalidOptions([USED]);
    this.#hasSnapshot = isRestored && !this.#isPersistent;
  }

  /** A node applies no entry before it is open. */
  onOpenFailed(): void {
    if (this.#hasSnapshot) uses.set(this.#key, 'restored');
    else uses.delete(this.#key);
  }

  onStopped(): void {
    if (this.#isPersistent) uses.delete(this.#key);
  }
}
