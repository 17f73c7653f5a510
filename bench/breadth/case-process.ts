// The process that runs one case on one build. Its arguments are the name of the case, and the settings as JSON.
import { serveParent } from '../support/ipc.ts';
import { type Case, runCleanups, type Sample } from './measure.ts';

export interface CaseRequest {
  readonly kind: 'next' | 'close';
}

export interface CaseReply {
  /** Null once the case has ended. */
  readonly sample: Sample | null;
}

const { timeCase }: { timeCase(): Case } = await import(`./cases/${process.argv[2]}.js`);
const samples = timeCase();
// The listeners of `exit` end the programs that do not notice the death of their parent.
process.once('SIGTERM', () => process.exit(1));
serveParent<CaseRequest>(async ({ kind }): Promise<CaseReply> => {
  if (kind === 'next') return { sample: (await samples.next()).value ?? null };
  await runCleanups();
  return { sample: null };
});
