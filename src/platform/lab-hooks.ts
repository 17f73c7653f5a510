// `kontiki run --command` runs an unchanged program. Its preload installs these hooks on every thread, to keep the program
// away from real deployments and to inject faults. The library never loads the lab, and has no hooks otherwise.

export const LAB_HOOKS = Symbol.for('kontiki.lab');
/** The environment variable that holds the preload's settings. */
export const LAB_VARIABLE = 'KONTIKI_LAB_PRELOAD';

interface Address {
  readonly host: string;
  readonly port: number;
}

export type PathUse = 'storage' | 'state machine' | 'backup';

/** A hook ends the process if it is given anything that does not belong to the lab's run. */
export interface LabHooks {
  /** Called with the `MemberSettings` of a service, before it opens anything. */
  checkService(settings: object): void;
  /** Called before a directory or a file is created, locked or changed. */
  checkPath(use: PathUse, path: string): void;
  /** Returns the address to dial in place of a replica's. */
  route(address: Address): Address;
  /** Runs a member. `create` takes the `MemberModule` and the `MemberPlatform`, which the lab may wrap. */
  runMember(module: object, platform: object, create: (module: never, platform: never) => object): void;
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
