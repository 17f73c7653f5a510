import { sleep } from '../../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type {
  DirectReply,
  DirectRequest,
  PoolRequest,
} from '../../../../../src/sqlite/database/queries/messages.ts';
import { watchChildren } from '../../../../worlds/world/simulated/service/sql-child.ts';
import type { Running, ServicePart } from './contract.ts';

/** The query's parameter is the simulated time of the call, in microseconds. */
const PROBE = 'SELECT ? AS called_at';

/** Checks the premises of the arguments in `ReadGroups` and `DirectReads`, from what the query processes are sent. */
export const readPremisesPart: ServicePart = {
  name: 'read premises',
  simulate({ hasSql, run, instances }) {
    if (!hasSql) return undefined;
    const checker = {
      name: 'sql-reads-justified',
      property:
        'A linearizable query rests on a read index that was requested after its call, and a direct one on the index that its client has seen.',
      hasExamined: false,
    };
    const requestedAtUs = new Map<NodeId | undefined, number>();
    const check = (holds: boolean, problem: string): void => {
      checker.hasExamined = true;
      if (!holds) run.report(checker.name, problem);
    };
    return {
      checkers: [checker],
      observe(member, group, { kind }) {
        if (group === 'sql' && kind === 'read-requested') requestedAtUs.set(member, run.simulation.nowUs);
      },
      options(options, threads) {
        watchChildren(threads.worker, ({ taps }) => {
          let isQueryProcess = false;
          taps.push({
            toChild(request: PoolRequest) {
              isQueryProcess ||= request[0] === 'start';
              const member = threads.host?.nodes.get('sql')?.id;
              for (const calledAtUs of member === undefined ? [] : probesIn(request))
                check(
                  (requestedAtUs.get(member) ?? 0) >= calledAtUs,
                  `${member} runs a linearizable query without a read index from after its call`,
                );
            },
            direct: ([, indexMin]: DirectRequest, [answers, , index]: DirectReply) =>
              check(
                !isQueryProcess || answers.length === 0 || index >= indexMin,
                `a direct read saw entry ${index}, after its client had seen entry ${indexMin}`,
              ),
          });
        });
        return options;
      },
      start() {
        for (const { running } of instances()) void running?.threads.app.run(() => probe(running));
      },
    };
  },
};

function probesIn(request: PoolRequest): number[] {
  const statements = request[0] === 'run' ? request[1].flat() : [];
  return statements.flatMap(([text, values]) => (text === PROBE ? Number(Object(values)[0]) : []));
}

/** Makes calls while earlier groups are on their way, each beside a local query with which it must not be grouped. */
async function probe({ service: { sql }, threads: { app }, signal }: Running): Promise<void> {
  // The other workloads judge the errors of queries.
  const calls = (): Promise<unknown> =>
    Promise.allSettled([
      sql.execute({ sql: 'SELECT 1', consistency: 'local' }),
      sql.execute(PROBE, [app.simulation.nowUs]),
    ]);
  await calls();
  for (let count = 0; count < 4; count += 1) {
    void calls();
    await sleep(app.clock, 1, signal);
  }
}
