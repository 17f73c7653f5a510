import type { WitnessedCluster } from '../under-faults/cluster/witnessed-cluster.ts';
import { FaultFound, type FaultKind } from '../under-faults/fault.ts';
import { Instance } from '../under-faults/instance/instance.ts';
import { PENDING, settledWithoutIo } from '../under-faults/instance/settle.ts';
import { QueryWaits, type Subject } from '../under-faults/instance/subject.ts';
import { pausesFor } from '../under-faults/standalone/draw-trials.ts';
import { faultOf } from '../under-faults/standalone/run-trial.ts';

const STANDALONE_COMMANDS_MAX = 40;
const STANDALONE_QUERIES_MAX = 5;
/**
 * With `replicate: 'writes'`, a repeated handler draws other ids, so the script's later commands may name rows that do not
 * exist. These faults then count only in the cluster.
 */
const FAULTS_OF_ANOTHER_RUN: readonly FaultKind[] = ['throws', 'invariant', 'migration'];

/**
 * Runs the checks of `underFaults` on the calls of a cluster that has converged.
 *
 * @throws FaultFound
 */
export async function checkCalls(subject: Subject, cluster: WitnessedCluster, seed: number): Promise<void> {
  // A script's query may rely on its earlier commands, so its errors count only in the cluster.
  subject.queryErrors = null;
  // The standalone checks would open dozens of databases for each seed.
  if (subject.hasFiles) return cluster.check();
  const commands = cluster.commands.slice(0, STANDALONE_COMMANDS_MAX);
  const queries = cluster.clients.calls.filter(({ kind }) => kind === 'query').map(({ value }) => value);
  const trial = {
    seed,
    commands,
    pauses: pausesFor(commands, seed),
    snapshotAfter: Math.ceil(commands.length / 2),
    queries: queries.slice(0, STANDALONE_QUERIES_MAX),
    isScripted: true,
  };
  // The standalone checks come first, because they also learn which fields may differ between replicas.
  const check = async (): Promise<void> => {
    const fault = await faultOf(subject, trial);
    if (fault !== null && !(subject.logsWrites && FAULTS_OF_ANOTHER_RUN.includes(fault.kind)))
      throw new FaultFound({
        ...fault,
        message: `${fault.message}, when the run's commands were repeated without a cluster`,
      });
    await cluster.check();
  };
  try {
    await check();
  } catch (error) {
    if (!(error instanceof QueryWaits)) throw error;
    subject.queriesWait = true;
    await ignoreWaiters(subject, queries);
    await check();
  }
}

/** Excludes the fields in which the state machine registers its waiting queries from the comparisons. */
async function ignoreWaiters(subject: Subject, queries: readonly unknown[]): Promise<void> {
  const instance = new Instance(subject, 1);
  const abort = new AbortController();
  await instance.ready;
  for (const query of queries) {
    const before = subject.stateOf(instance.machine);
    if ((await settledWithoutIo(instance.queries.start(query, abort))) === PENDING)
      subject.ignoreChangedFields(before, instance.machine);
  }
  abort.abort();
}
