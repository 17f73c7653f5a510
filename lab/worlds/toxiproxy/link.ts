import type { Socket } from 'node:net';
import { Channel } from './channel.ts';
import { Gate } from './gate.ts';
import { Stage, type Toxic } from './stage.ts';
import { noop } from './toxics.ts';

const CAPACITY = 16;
const passThrough: Toxic = { kind: noop, attributes: {}, toxicity: 1 };

/**
 * One direction of a proxied connection. Data flows from one socket through a chain of injected network
 * faults (toxics) to the other socket.
 */
export class Link {
  readonly #random: () => number;
  readonly #end = new Channel(CAPACITY);
  /**
   * The stages that the data passes through, in order, one per injected network fault (toxic). An extra first
   * stage forwards data unchanged and is never removed.
   */
  readonly #stages: Stage[] = [];
  /** The stage that applies each injected network fault (toxic), by the toxic's name. */
  readonly #byName = new Map<string, Stage>();
  /** The stages that the connection opened with, including those that were removed since. */
  readonly #initialStages: readonly Stage[];

  constructor(
    { from, to }: { readonly from: Socket; readonly to: Socket },
    toxics: readonly (Toxic & { readonly name: string })[],
    random: () => number,
    close: (socket: Socket) => void,
  ) {
    this.#random = random;
    let output = this.#end;
    for (const toxic of toxics.toReversed()) {
      const stage = new Stage(toxic, output, random);
      this.#stages.unshift(stage);
      this.#byName.set(toxic.name, stage);
      output = stage.input;
    }
    const first = new Stage(passThrough, output, random);
    this.#stages.unshift(first);
    this.#initialStages = [...this.#stages];
    for (const stage of this.#stages) stage.start();
    this.#read(from, first.input);
    // When this direction of the connection ends, close only its destination socket. The opposite
    // direction reads from that socket, sees the close and closes the other one, after any delay from its own
    // injected faults (toxics).
    const end = (): void => close(to);
    this.#write(to).then(end, end);
  }

  /**
   * Whether the connection must end with a TCP reset. As in the real Toxiproxy, a `reset_peer` fault (toxic)
   * that is added to an open connection closes it normally.
   */
  get resets(): boolean {
    return this.#initialStages.some((stage) => stage.resets);
  }

  /** Adds an injected network fault (toxic) at the end of the chain that the data passes through. */
  async add(name: string, toxic: Toxic): Promise<void> {
    const previous = this.#stages.at(-1) as Stage;
    await previous.halt();
    const stage = new Stage(toxic, previous.output, this.#random);
    previous.output = stage.input;
    this.#stages.push(stage);
    this.#byName.set(name, stage);
    previous.start();
    stage.start();
  }

  async update(name: string, toxic: Toxic): Promise<void> {
    const stage = this.#byName.get(name);
    await stage?.halt();
    stage?.start(toxic);
  }

  async remove(name: string): Promise<void> {
    const stage = this.#byName.get(name);
    const at = stage === undefined ? -1 : this.#stages.indexOf(stage);
    const previous = this.#stages[at - 1];
    if (stage === undefined || previous === undefined) return;
    await stage.halt();
    stage.input.drainInto(stage.output);
    await previous.halt();
    stage.input.drainInto(stage.output);
    previous.output = stage.output;
    this.#stages.splice(at, 1);
    this.#byName.delete(name);
    if (stage.closesWhenRemoved) stage.close();
    previous.start();
  }

  #read(from: Socket, input: Channel): void {
    from.on('data', (bytes: Buffer) => {
      input.put({ bytes, atMs: performance.now() });
      if (input.isFull) from.pause();
    });
    input.onWritable = () => {
      if (from.isPaused()) from.resume();
    };
    // As in the real Toxiproxy, a half-close is treated as a close of the whole connection.
    for (const event of ['end', 'error', 'close']) from.on(event, () => input.close());
  }

  async #write(to: Socket): Promise<void> {
    const gate = new Gate();
    this.#end.onReadable = () => gate.open();
    to.on('drain', () => gate.open());
    to.on('close', () => gate.open());
    while (!to.destroyed) {
      const next = to.writableNeedDrain ? null : this.#end.take();
      if (next === 'closed') return;
      if (next === null) await gate.wait();
      else to.write(next.bytes);
    }
  }
}
