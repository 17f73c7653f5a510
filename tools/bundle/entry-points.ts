import { readFileSync } from 'node:fs';

/** The files of one entry point, as `exports` names them. */
export interface Target {
  readonly types: string;
  default: string;
}

export interface Manifest {
  readonly exports: Record<string, Target | string>;
}

export function targetsOf(
  { exports }: Manifest = JSON.parse(readFileSync('package.json', 'utf8')),
): Target[] {
  return Object.values(exports).filter((target) => typeof target !== 'string');
}

/** The compiler writes the separate module beside its declaration. */
export function separateModuleOf({ types }: Target): string {
  return types.replace(/\.d\.ts$/, '.js');
}
