// Callers in a process that is no member, over TCP to three replica processes with their logs on disk: by plain links, by
// encrypted ones, and to etcd, each in turn, so that their ratio holds though a machine's speed drifts.
import { execFile, fork } from 'node:child_process';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import { asks } from './child.ts';
import type { ClientAsk } from './client-process.ts';
import { type Figures, medianOf, parseFigures, ratio, told } from './figures.ts';
import { type LoadSettings, type Measured, WARM_SECONDS } from './load.ts';
import type { Certificate } from './replica-process.ts';
import { ReplicaProcesses } from './replica-processes.ts';
import { inScratchDirectory } from './scratch-directory.ts';
import { row } from './table.ts';

const VALUE_BYTES = 256;
const SECONDS = 3;
const CALLERS = [1, 16, 64, 256];
const OPERATIONS = ['propose', 'linearizable'] as const;
/** The logs of both clusters of one round, and those of etcd. */
const BYTES_FREE = 4e9;
const run = promisify(execFile);

/** Prints the section; medians of so many rounds. */
export async function benchClient(scratch: string, rounds: number): Promise<void> {
  console.log(`\nA client process of three, values of ${VALUE_BYTES} bytes, medians of ${rounds} rounds`);
  await inScratchDirectory({ scratch, name: 'client', bytesFree: BYTES_FREE }, async (directory) => {
    const certificates = await readCertificates(['n1', 'n2', 'n3', 'client']);
    const etcd = await buildEtcd(join(directory, 'etcd'));
    const [plain, encrypted, theirs]: [Figures[][], Figures[][], Figures[][]] = [[], [], []];
    for (let round = 1; round <= rounds; round += 1) {
      await withClient(join(directory, `plain-${round}`), {}, (measurePlain) =>
        withClient(join(directory, `encrypted-${round}`), certificates, async (measureEncrypted) => {
          // Load by load: they differ by less than a machine does from one minute to the next.
          const pairs: [Figures, Figures][] = [];
          for (const load of loads()) pairs.push([await measurePlain(load), await measureEncrypted(load)]);
          plain.push(pairs.map(([figures]) => figures));
          encrypted.push(pairs.map(([, figures]) => figures));
        }),
      );
      if (etcd !== null) theirs.push(await measureEtcd(etcd, join(directory, `etcd-${round}`)));
    }
    row('', 'plain', 'p99', 'encrypted', 'p99', 'ratio', ...(etcd === null ? [] : ['etcd', 'p99', 'ratio']));
    for (const [place, { operation, callers }] of loads().entries()) {
      const ours = medianOf(plain, place);
      const safe = medianOf(encrypted, place);
      const peer = etcd === null ? null : medianOf(theirs, place);
      row(
        `${operation}, ${callers} caller${callers === 1 ? '' : 's'}`,
        ...[...told(ours), ...told(safe), ratio(safe, ours)],
        ...(peer === null ? [] : [...told(peer), ratio(ours, peer)]),
      );
    }
  });
}

function loads(): LoadSettings[] {
  return OPERATIONS.flatMap((operation) =>
    CALLERS.map((callers) => ({ operation, callers, valueBytes: VALUE_BYTES, seconds: SECONDS })),
  );
}

/** By whom they are for. Those of the tests, which nobody trusts. */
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
 * A client and its cluster, both warm, for as long as they are used.
 *
 * @param certificates - by id, and the client's own; without them links are plain.
 */
async function withClient(
  directory: string,
  certificates: Readonly<Record<string, Certificate>>,
  use: (measure: (load: LoadSettings) => Promise<Figures>) => Promise<void>,
): Promise<void> {
  const processes = await ReplicaProcesses.open('files', directory, certificates);
  const client = fork(fileURLToPath(new URL('./client-process.js', import.meta.url)));
  const measure = (load: LoadSettings): Promise<Measured> =>
    asks<ClientAsk, Measured>(client, { kind: 'measure', ...load });
  try {
    await asks<ClientAsk, object>(client, {
      kind: 'connect',
      members: processes.members,
      tls: certificates.client,
    });
    for (const operation of OPERATIONS)
      await measure({ operation, callers: 64, valueBytes: VALUE_BYTES, seconds: WARM_SECONDS });
    await use(measure);
    await asks<ClientAsk, object>(client, { kind: 'close' });
    await processes.close();
  } finally {
    client.kill('SIGKILL');
    processes.kill();
    await rm(directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** @returns the program; null, having said why, where it cannot be built. */
async function buildEtcd(program: string): Promise<string | null> {
  const source = fileURLToPath(new URL('../../bench/etcd.go', import.meta.url));
  // Debian's packages of Go are sources outside of any module.
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: '/usr/share/gocode' };
  try {
    await run('etcd', ['--version']);
    await run('go', ['build', '-o', program, source], { env });
    return program;
  } catch (error) {
    console.log(`  etcd cannot be measured here: ${error instanceof Error ? error.message.trim() : error}`);
    console.log('  Debian has what it needs: apt-get install etcd-server golang-go golang-etcd-server-dev');
    return null;
  }
}

async function measureEtcd(program: string, directory: string): Promise<Figures[]> {
  await mkdir(directory);
  const ports = (await freePorts(6)).map(String);
  const { stdout } = await run(program, [directory, String(SECONDS), CALLERS.join(), ...ports]);
  return parseFigures(stdout);
}
