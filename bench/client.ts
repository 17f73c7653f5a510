// Measures a client process that calls three replica processes over TCP, with their logs on disk. Kontiki
// over plain TCP, Kontiki over TLS and etcd are measured alternately, one second each, because the speed of a
// shared machine can drift by a third within a minute.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { startEtcd } from './etcd.ts';
import type { Certificate } from './processes/replica-process.ts';
import { startClient } from './support/external-client.ts';
import { type Contender, type Figures, formatFigures, medianOf } from './support/figures.ts';
import { type LoadSettings, WARM_SECONDS } from './support/load.ts';
import { median } from './support/percentile.ts';
import { ReplicaProcesses } from './support/replica-processes.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';

const VALUE_BYTES = 256;
const SECONDS = 1;
const CALLERS = [1, 16, 64, 256];
const OPERATIONS = ['propose', 'linearizable'] as const;
/**
 * The disk space that the logs of all three clusters need per round. The warm-up needs as much as four
 * rounds.
 */
const ROUND_BYTES = 5e8;

/** Runs the `client` benchmark and prints the medians over `rounds` rounds. */
export async function benchClient(scratch: string, rounds: number): Promise<void> {
  console.log(
    `\nOne client process calling three replicas, values of ${VALUE_BYTES} bytes, medians of ${rounds} rounds`,
  );
  console.log(
    "  Kontiki's state machine only counts commands and reads return the count; etcd stores and returns values.",
  );
  await inScratchDirectory(
    { scratch, name: 'client', bytesFree: (4 + rounds) * ROUND_BYTES },
    async (directory) => {
      const certificates = await readCertificates(['n1', 'n2', 'n3', 'client']);
      const contenders: Contender[] = [];
      try {
        contenders.push(await startKontiki(join(directory, 'plain'), {}));
        contenders.push(await startKontiki(join(directory, 'encrypted'), certificates));
        const etcd = await startEtcd(join(directory, 'etcd'));
        if (etcd !== null) contenders.push(etcd);
        row(
          '',
          'plain',
          'p99',
          'encrypted',
          'p99',
          'ratio',
          ...(etcd === null ? [] : ['etcd', 'p99', 'ratio']),
        );
        for (const operation of OPERATIONS) {
          const load = { operation, valueBytes: VALUE_BYTES };
          for (const { measure } of contenders)
            await measure({ ...load, callers: 64, seconds: WARM_SECONDS });
          for (const callers of CALLERS)
            await compare(contenders, { ...load, callers, seconds: SECONDS }, rounds);
        }
      } finally {
        await Promise.all(contenders.map((contender) => contender.close()));
      }
    },
  );
}

/** Runs `count` rounds of one load and prints a row. Each ratio is the median of the per-round ratios. */
async function compare(contenders: readonly Contender[], load: LoadSettings, count: number): Promise<void> {
  const rounds: Figures[][] = [];
  while (rounds.length < count) {
    const round: Figures[] = [];
    for (const { measure } of contenders) round.push(await measure(load));
    rounds.push(round);
  }
  const [plain, encrypted, etcd] = [0, 1, 2];
  const ratio = (of: number, to: number): string =>
    median(
      rounds.map((round) => (round[of]?.perSecond ?? Number.NaN) / (round[to]?.perSecond ?? Number.NaN)),
    ).toFixed(2);
  row(
    `${load.operation}, ${load.callers} caller${load.callers === 1 ? '' : 's'}`,
    ...[
      ...formatFigures(medianOf(rounds, plain)),
      ...formatFigures(medianOf(rounds, encrypted)),
      ratio(encrypted, plain),
    ],
    ...(contenders.length > etcd ? [...formatFigures(medianOf(rounds, etcd)), ratio(plain, etcd)] : []),
  );
}

/** Reads the certificates of the test fixtures, keyed by owner. They are for testing only. */
async function readCertificates(owners: readonly string[]): Promise<Record<string, Certificate>> {
  const read = (name: string): Promise<string> =>
    readFile(new URL(`../../test/fixtures/tls/${name}`, import.meta.url), 'utf8');
  const ca = await read('ca.pem');
  const all = owners.map(async (owner) => {
    const [key, cert] = await Promise.all([read(`${owner}.key`), read(`${owner}.pem`)]);
    return [owner, { key, cert, ca }] as const;
  });
  return Object.fromEntries(await Promise.all(all));
}

/**
 * Starts three Kontiki replica processes and a client process.
 *
 * @param certificates - The certificates by replica id, plus `client`. If empty, connections use plain TCP.
 */
async function startKontiki(
  directory: string,
  certificates: Readonly<Record<string, Certificate>>,
): Promise<Contender> {
  const processes = await ReplicaProcesses.open('files', directory, certificates);
  const client = await startClient(processes.members, certificates.client);
  return {
    measure: client.measure,
    async close() {
      try {
        await client.close();
        await processes.close();
      } finally {
        processes.kill();
      }
    },
  };
}
