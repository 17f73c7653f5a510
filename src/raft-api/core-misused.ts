import { recognizeByCode } from '../raft/recognize-by-code.ts';

/** Thrown when a `RaftCore` gets an invalid argument, a call out of order, or stored data that it cannot have written. */
export class CoreMisused extends Error {
  readonly code = 'KONTIKI_CORE_MISUSED';
  override readonly name = 'CoreMisused';
}
recognizeByCode(CoreMisused, 'KONTIKI_CORE_MISUSED');

export function refuseProblems(problems: readonly string[]): void {
  if (problems.length > 0) throw new CoreMisused(problems.join('; '));
}
