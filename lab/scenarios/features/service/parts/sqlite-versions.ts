import { type Connect, defineFunction, prepare } from '../../../../../src/sqlite/base/driver.ts';
import { replicaIds } from '../../../../model/scenario/settings.ts';
import type { SimulatedServiceOptions } from '../../../../worlds/world/simulated/service/service-process.ts';
import { pick } from '../../../generators/families.ts';
import type { Running, ServiceDriver, ServicePart, ServiceRun } from './contract.ts';
import { withSettings } from './with-settings.ts';

const NOTICED_WITHIN_MS = 15_000;
const WRITE = 'CREATE TABLE IF NOT EXISTS versions (result); INSERT INTO versions VALUES (pi())';
const UNDO = 'DROP TABLE IF EXISTS versions';

/** `other-sqlite`: some members have another version of SQLite, in which `pi()` has another result. */
export const sqliteVersionsPart: ServicePart = {
  name: 'versions of SQLite',
  settings: {
    'other-sqlite': replicaIds()
      .optional()
      .describe(
        'The members that have another version of SQLite. After the faults, a write stores another value on them. Default: none.',
      ),
  },
  situations: {
    'src/node/consistency/checks.js': {
      'members with different environments are checked after a write': "if (state?.role === 'leader')",
    },
  },
  generate(random, document) {
    const { sql = true, disks, upkeep } = Object(document.workload.service);
    // A full disk would refuse the write.
    if (!sql || disks !== undefined || upkeep !== undefined || !random.chance(200)) return document;
    return withSettings(document, {
      'other-sqlite': pick(random, [['n1'], ['n3'], ['n2', 'n3'], ['n2', 'n4']]),
    });
  },
  simulate(context) {
    const others = context.spec['other-sqlite'];
    return context.hasSql && others !== undefined ? new SqliteVersions(context, others) : undefined;
  },
};

/** The workloads do not call `pi()`, so the checks after their writes run through all faults, and must raise no alarm. */
class SqliteVersions implements ServiceDriver {
  readonly #noticed = {
    name: 'sql-divergence-noticed',
    property:
      'If members with different versions of SQLite store different values, every member reports that within 15 s, and agrees again once the values are gone.',
    hasExamined: false,
  };
  readonly checkers = [this.#noticed];
  readonly #context: ServiceRun;
  readonly #others: readonly string[];
  #mayDiffer = false;

  constructor(context: ServiceRun, others: readonly string[]) {
    this.#context = context;
    this.#others = others;
  }

  options(options: SimulatedServiceOptions, { machine }: Running['threads']): SimulatedServiceOptions {
    machine.sqlFiles.wrapDriver = (driver) => asVersion(driver, this.#others.includes(machine.id));
    return options;
  }

  explainsAlarm(group: string): boolean {
    return group === 'sql' && this.#mayDiffer;
  }

  async checkLive(): Promise<void> {
    const { run, step, until } = this.#context;
    if (new Set(this.#nodes.map(({ id }) => this.#others.includes(id))).size < 2) return;
    const have = (verdict: string) => () =>
      this.#nodes.every((node) => node.status().consistency.verdict === verdict);
    await step('store a value that depends on the version of SQLite', async () => {
      // A write just after a check waits longest for the next one.
      await this.#nodes[0]?.checkConsistency();
      this.#mayDiffer = true;
      await this.#execute(WRITE);
    });
    await step('compare its replicas', async () => {
      // The next leader must then do the check.
      if (run.simulation.seed % 2 === 0) this.#transferLeadership();
      await until(have('diverged'), NOTICED_WITHIN_MS);
      this.#noticed.hasExamined = true;
      if (!have('diverged')())
        run.report(
          this.#noticed.name,
          `the members store different values, and have not noticed that after ${NOTICED_WITHIN_MS} ms`,
        );
    });
    await step('agree again without the different values', async () => {
      await this.#execute(UNDO);
      await until(have('agreed'));
      this.#mayDiffer = false;
    });
  }

  get #nodes() {
    return this.#context.instances().flatMap(({ host }) => host?.nodes.get('sql') ?? []);
  }

  #transferLeadership(): void {
    const leader = this.#nodes.find((node) => node.status().role === 'leader');
    leader?.transferLeadership().catch(() => {});
  }

  /** Tries the instances in turn, because an isolated member serves nothing. */
  #execute(script: string): Promise<void> {
    let attempts = 0;
    return this.#context.until(async () => {
      const all = this.#context.instances().flatMap(({ running }) => running ?? []);
      const running = all[attempts++ % all.length];
      const call = running?.threads.call(() => running.service.sql.executeMultiple(script));
      return (
        (await call?.then(
          () => true,
          () => false,
        )) ?? false
      );
    });
  }
}

/** Every member defines both functions, because the leader refuses a write that calls one which another member lacks. */
function asVersion(driver: Connect, isOther: boolean): Connect {
  return (path) => {
    const connection = driver(path);
    const { version } = prepare(connection, 'SELECT sqlite_version() AS version').get() ?? {};
    const results = isOther
      ? { sqlite_version: `${version}1`, pi: 3 }
      : { sqlite_version: String(version), pi: Math.PI };
    for (const [name, result] of Object.entries(results))
      defineFunction(connection, name, { deterministic: true, arity: 0 }, () => result);
    return connection;
  };
}
