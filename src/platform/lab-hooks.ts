// `kontiki run --command` runs an unchanged program. Its preload installs these hooks on every thread, to keep the program
// away from real deployments and to inject faults. The library never loads the lab, and has no hooks otherwise.

import type { Disk } from './disk.ts';

export const LAB_HOOKS = Symbol.for('kontiki.lab');
/** The environment variable that holds the preload's settings. */
export const LAB_VARIABLE = 'KONTIKI_LAB_PRELOAD';

interface Address {
  readonly host: string;
  readonly port: number;
}

export type PathUse = 'storage' | 'state machine' | 'backup' | 'recovery';

/** The kinds of storage and transport whose reach the lab knows. A part in memory reaches nothing outside its process. */
export type PartKind = { readonly directory: string } | { readonly listen: Address } | 'memory';

/** The options that a `RaftNode` and a `RaftHost` share. */
export interface ReplicaParts {
  readonly id: string;
  readonly storage: object;
  readonly transport: object;
}

/** A hook ends the process if it is given anything that does not belong to the lab's run. */
export interface LabHooks {
  /** Called with the `MemberSettings` of a service, before it opens anything. */
  checkService(settings: object): void;
  /** Called before a directory or a file is created, locked or changed. */
  checkPath(use: PathUse, path: string): void;
  /** Returns the address to dial in place of a replica's. */
  route(address: Address): Address;
  /** Called with each storage and transport that Kontiki creates. Any other is a custom one, which the lab cannot guard. */
  register(part: object, kind: PartKind): void;
  /** Called before a node or a host opens anything. Resolves once the faults that are already active have been injected. */
  admit(parts: ReplicaParts, isService: boolean): Promise<void>;
  /** Returns the disk that a file storage must use in place of `disk`. */
  withFaults(disk: Disk): Disk;
  /** Returns the options of a `RaftNode`, with the lab's observer added. */
  withObserver<Options extends ReplicaParts>(options: Options): Options;
  /** Called with each `RaftNode` that has opened, so that the lab can probe it. */
  onOpened(node: object): void;
}

/** @throws Error if the lab has started this program, but its preload has not run. */
export function labHooks(): LabHooks | undefined {
  const hooks: LabHooks | undefined = Reflect.get(globalThis, LAB_HOOKS);
  if (hooks === undefined && process.env[LAB_VARIABLE] !== undefined)
    throw new Error(
      '`kontiki run` has started this program, but its preload is missing. Add to NODE_OPTIONS instead of replacing it',
    );
  return hooks;
}

/** Tells the lab, if it runs this program, where a storage or a transport leads. */
export function registered<Part extends object>(part: Part, kind: PartKind): Part {
  labHooks()?.register(part, kind);
  return part;
}
