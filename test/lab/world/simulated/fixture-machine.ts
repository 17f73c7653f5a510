import { SimulatedDatabases } from '../../../../lab/worlds/world/simulated/database/databases.ts';
import { SimulatedDevice } from '../../../../lab/worlds/world/simulated/disk/device.ts';
import { SimulatedDisk } from '../../../../lab/worlds/world/simulated/disk/disk.ts';
import { SimulatedProcess } from '../../../../lab/worlds/world/simulated/engine/process.ts';
import { Simulation } from '../../../../lab/worlds/world/simulated/engine/simulation.ts';
import type { Database } from '../../../../src/platform/database.ts';
import type { Disk } from '../../../../src/platform/disk.ts';
import { play } from './play.ts';

/** A test machine with a disk and databases. A new process starts after each crash. */
export class Machine {
  readonly simulation: Simulation;
  readonly device: SimulatedDevice;
  readonly files: SimulatedDisk;
  readonly databases: SimulatedDatabases;
  #boot = 0;
  #current: { program: SimulatedProcess; disk: Disk; openDatabase: (directory: string) => Database };

  constructor(seed = 1) {
    this.simulation = new Simulation({ seed });
    const random = this.simulation.random.stream('n1');
    this.device = new SimulatedDevice({ simulation: this.simulation, name: 'n1', random });
    this.files = new SimulatedDisk(this.device);
    this.databases = new SimulatedDatabases(this.device, this.files);
    this.#current = this.#start();
  }

  get program(): SimulatedProcess {
    return this.#current.program;
  }

  get disk(): Disk {
    return this.#current.disk;
  }

  openDatabase(directory: string): Database {
    return this.#current.openDatabase(directory);
  }

  /** Kills the process, with or without a power loss, and starts the next one. */
  crash(options: { readonly power: boolean }): void {
    this.program.kill();
    this.files.crash(options);
    this.databases.crash(options);
    this.#current = this.#start();
  }

  /** Starts a second process while the first keeps running. */
  startSecondProcess(): {
    program: SimulatedProcess;
    disk: Disk;
    openDatabase: (directory: string) => Database;
  } {
    return this.#start();
  }

  play<T>(script: (disk: Disk) => Promise<T>): Promise<T> {
    return play(this.simulation, () => script(this.disk));
  }

  #start(): { program: SimulatedProcess; disk: Disk; openDatabase: (directory: string) => Database } {
    this.#boot += 1;
    const program = new SimulatedProcess(this.simulation, `n1#${this.#boot}`);
    return {
      program,
      disk: this.files.forProcess(program),
      openDatabase: this.databases.forProcess(program),
    };
  }
}

/** Runs a script on a new machine. */
export function onMachine(script: (machine: Machine, disk: Disk) => Promise<void>): Promise<void> {
  const machine = new Machine();
  return machine.play((disk) => script(machine, disk));
}

export const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
export const bytes = (content: string): Uint8Array => new Uint8Array(Buffer.from(content, 'latin1'));

/** Returns the error code that a promise rejects with, or 'resolved'. */
export const codeOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => 'resolved',
    (error: { code?: unknown }) => error.code ?? error,
  );
