import pino from 'pino';
import type * as kontiki from '../../../../src/index.ts';
import type { Observation } from '../../../../src/node/base/observation.ts';
import { nodeOpenDatabase } from '../../../../src/platform/files/node-database.ts';
import { programUrl } from '../../../../src/platform/system/node-bundle.ts';
import { nodeWork } from '../../../../src/platform/system/node-work.ts';
import type * as storage from '../../../../src/storage/index.ts';
import type * as transport from '../../../../src/transport/index.ts';
import { CheckerSet } from '../../checkers/checker-set.ts';
import { replicaCheckers } from '../../checkers/scenario-checkers.ts';
import { usesClientProtocol } from '../../workload/external-clients.ts';
import type { KvResult } from '../../workload/history.ts';
import type { KvCommand, KvQuery } from '../../workload/kv.ts';
import { nodeSettings, storageSettings } from '../node-settings.ts';
import { libraryFiles, ownBuild } from './builds.ts';
import type { ReplicaExtension, ReplicaModule } from './extension.ts';
import { bytesIn } from './faults/disk-faults.ts';
import { handleCall } from './ipc/call-handlers.ts';
import type { ReplicaMessage, ReplicaSetup, RunnerMessage } from './ipc/messages.ts';
import { serializeError } from './ipc/serialized-error.ts';
import { UrgentFilter } from './ipc/urgent-filter.ts';
import { openDescriptors } from './open-descriptors.ts';
import { toRecorded } from './recording/observation-record.ts';
import { RunRecorder } from './recording/run-record.ts';
import { watchSchedulingDelays } from './recording/scheduling-delay.ts';
import { ReplicaPlatform } from './replica-platform.ts';

const STATUS_EVERY_MS = 50;
const SAMPLE_EVERY_MS = 2_000;
/**
 * Short reconnect and keep-alive intervals. Scenarios last only seconds, whereas a production cluster can
 * take longer to bootstrap and to notice a dead machine.
 */
const FAST_TCP_TIMINGS = { reconnect: { toMs: 500 }, keepAliveMs: 1_000 };

type Node = kontiki.RaftNode<KvCommand, KvResult, KvQuery, KvResult>;
interface Library {
  readonly kontiki: typeof kontiki;
  readonly storage: typeof storage;
  readonly transport: typeof transport;
}

/**
 * The program that each replica process runs: a `RaftNode` from the chosen version of Kontiki, whose clock,
 * disk and state machine are wrapped so that faults can be injected.
 */
class ReplicaProgram {
  readonly #setup: ReplicaSetup;
  readonly #platform: ReplicaPlatform;
  readonly #recorder: RunRecorder;
  readonly #checkers: CheckerSet;
  readonly #extensions = new Map<string, ReplicaExtension>();
  readonly #urgent = new UrgentFilter();
  #node: Node | null = null;

  constructor(setup: ReplicaSetup, modules: ReadonlyMap<string, ReplicaModule>) {
    this.#setup = setup;
    const now = (): number => this.#now();
    for (const [feature, module] of modules) {
      const record = (record: unknown): void =>
        this.#recorder.write({ kind: 'feature', atMs: now(), feature, record });
      this.#extensions.set(feature, module.extendReplica({ scenario: setup.scenario, nowMs: now, record }));
    }
    const kv = [...this.#extensions.values()].find(({ stateMachine }) => stateMachine)?.stateMachine;
    this.#platform = new ReplicaPlatform(setup, now, send, kv);
    this.#recorder = new RunRecorder(setup.paths.record, now);
    this.#checkers = new CheckerSet(
      replicaCheckers(
        setup.scenario,
        {
          pendingRequests: () => this.#node?.metrics().raft_requests_pending ?? 0,
          diskBytes: () => bytesIn(setup.paths.storage),
        },
        setup.build === ownBuild,
      ),
    );
    watchSchedulingDelays(now, ({ fromMs, toMs }) =>
      this.#recorder.write({ kind: 'late', atMs: toMs, fromMs }),
    );
  }

  handle(message: RunnerMessage): void {
    const node = this.#node;
    if (this.#platform.handle(message)) return;
    if (message.kind === 'run-final-checks') {
      const violation = this.#checkers.finish(this.#now());
      if (violation !== null) this.#recorder.write({ kind: 'found', atMs: this.#now(), violation });
      send({ kind: 'final-checks-done' });
    } else if (node !== null && message.kind === 'call') handleCall(this, node, message).then(send);
    else if (node !== null && message.kind === 'close') {
      // Stop listening to the parent process. After the node has closed, this process must exit by itself,
      // which shows that the node left no timers or sockets open.
      process.removeAllListeners('disconnect');
      node.close().then(() => process.disconnect?.());
    }
  }

  async open(): Promise<void> {
    const { id, flags, scenario, address, paths } = this.#setup;
    const { kontiki, storage, transport } = await libraryIn(this.#setup.build);
    const { clock, random, disk, stateMachine } = this.#platform;
    const node = await kontiki.RaftNode.open<KvCommand, KvResult, KvQuery, KvResult>({
      id,
      ...flags,
      ...nodeSettings(scenario.cluster),
      serveClients: usesClientProtocol(scenario.workload),
      platform: { clock, random: random.stream('node') },
      storage: storage.fileStorage({
        directory: paths.storage,
        ...storageSettings(scenario.cluster),
        platform: {
          clock,
          random: random.stream('storage'),
          disk,
          work: nodeWork(),
          openDatabase: nodeOpenDatabase(),
        },
      }),
      transport: this.#platform.routing.wrap(
        transport.tcpTransport({
          listen: address,
          ...FAST_TCP_TIMINGS,
          platform: { clock, random: random.stream('transport') },
        }),
      ),
      stateMachine,
      logger: pino({ level: 'debug' }, pino.destination({ dest: paths.log, sync: true })),
      observer: (observation) => this.#observe(observation),
    });
    this.#node = node;
    send({ kind: 'opened', status: node.status() });
    setInterval(() => send({ kind: 'status', status: node.status() }), STATUS_EVERY_MS).unref();
    setInterval(() => this.#sample(), SAMPLE_EVERY_MS).unref();
  }

  async callFeature(node: Node, feature: string, argument: unknown): Promise<void> {
    await this.#extensions.get(feature)?.call?.(argument, node, this.#platform);
  }

  /**
   * Returns the milliseconds since the start of the run, on the monotonic clock that all processes on the
   * host share.
   */
  #now(): number {
    return Number((process.hrtime.bigint() - this.#setup.startedAtNs) / 1000n) / 1000;
  }

  #observe(observation: Observation): void {
    const changesState = observation.kind === 'applied' || observation.kind === 'restored';
    const { appliedIndex, digest, content } = this.#platform.kv;
    this.#recorder.record(observation, changesState ? { appliedIndex, digest, content } : null);
    const atMs = this.#now();
    const violation = this.#checkers.observe({ atMs, replica: this.#setup.id, kind: 'replica', observation });
    if (violation !== null) this.#recorder.write({ kind: 'found', atMs, violation });
    if (this.#urgent.isUrgent(observation)) {
      send({ kind: 'seen', observation: toRecorded(observation), status: this.#node?.status() ?? null });
    }
  }

  #sample(): void {
    this.#recorder.write({
      kind: 'resources',
      atMs: this.#now(),
      memoryBytes: process.memoryUsage.rss(),
      descriptors: openDescriptors(),
      diskBytes: bytesIn(this.#setup.paths.storage),
    });
  }
}

async function libraryIn(folder: string): Promise<Library> {
  // This build is loaded in the same form as this program, which is usually the bundle.
  const [kontiki, storage, transport]: unknown[] = await Promise.all(
    folder === ownBuild
      ? [
          import('../../../../src/index.ts'),
          import('../../../../src/storage/index.ts'),
          import('../../../../src/transport/index.ts'),
        ]
      : libraryFiles(folder).map((file) => import(file)),
  );
  return { kontiki, storage, transport } as Library;
}

function send(report: ReplicaMessage): void {
  if (process.connected) process.send?.(report);
}

async function serveRunner(): Promise<void> {
  // Node.js holds the runner's messages back until there is a listener for them.
  const modules = new Map<string, ReplicaModule>();
  for (const [feature, url] of Object.entries<string>(JSON.parse(process.argv[2] ?? '{}')))
    modules.set(feature, await import(programUrl(new URL(url)).href));

  let program: ReplicaProgram | null = null;
  process.on('message', (message: RunnerMessage) => {
    if (message.kind !== 'begin') {
      program?.handle(message);
      return;
    }
    const { user, system } = process.cpuUsage();
    send({ kind: 'begun', cpuMs: (user + system) / 1000 });
    program = new ReplicaProgram(message.setup, modules);
    for (const fault of message.faults) program.handle({ kind: 'inject', ...fault });
    program.open().catch((error: unknown) => send({ kind: 'refused', error: serializeError(error) }));
  });
  // Exit when the IPC channel closes, which means that the test runner (the parent process) has exited.
  process.once('disconnect', () => process.exit(1));
}

await serveRunner();
