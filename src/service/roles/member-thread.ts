import { type MessagePort, Worker } from 'node:worker_threads';
import { clientSettings } from '../../client/options.ts';
import { Closed } from '../../common/errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { compileCacheFolder } from '../../platform/system/node-compile-cache.ts';
import { codeOf, messageOf } from '../../platform/thrown-value.ts';
import { Timer } from '../../platform/timer.ts';
import { StorageRefused } from '../../storage/errors.ts';
import type { Dial } from '../../transport/client-channel.ts';
import { MemberFailed, unpackErrors } from '../errors.ts';
import { loadModule, moduleFailed } from '../inputs/module.ts';
import { loadersFor } from '../inputs/tsx.ts';
import type { Answers, FromMember, Opened, ToMember } from '../messages.ts';
import { runsOnMain, type ServiceGroup, type ServiceOptions } from '../options.ts';
import type { Port, ServicePlatform } from '../platform.ts';
import { PortChannel } from '../port-channel.ts';
import { serveMember } from '../serve-member.ts';
import type { MemberSettings } from '../settings.ts';
import { installedEntry, MODULE_FAILED, WORKER_SCRIPT } from '../worker-script.ts';
import type { AnyClientSettings, Role } from './role.ts';

export interface MemberOwner {
  onReport(report: Extract<FromMember, { kind: 'log' | 'event' }>): void;
  /** Called if the member fails after it has opened. */
  onFailed(error: MemberFailed): void;
  /** Called if a group has stopped, and the member goes on without it. */
  onIsolated(group: ServiceGroup, error: unknown): void;
}

/** A host needs at most 10 s to close its nodes, and as long again for its storage. */
const CLOSE_WITHIN_MS = 25_000;
/** Under load, V8 would grow it to as much as 192 MiB, which is more than the rest of a member takes. */
const YOUNG_GENERATION_MB = 24;

/** The application's end of a member, which runs in a worker or, if asked, on the same thread. */
export class MemberThread implements Role {
  readonly hasReplicas = true;
  readonly pollIntervalMs = 20;
  readonly dialChild: Role['dialChild'];
  readonly #clock: Clock;
  readonly #owner: MemberOwner;
  readonly #platform: ServicePlatform;
  readonly #ports: ReturnType<ServicePlatform['channel']>;
  readonly #questions = new Map<number, (answer: Answers[keyof Answers] | null) => void>();
  #lastQuestion = 0;
  #isClosed = false;
  #worker: Worker | null = null;
  #opening: { resolve(opened: Opened): void; reject(error: unknown): void } | null = null;
  /** Null until the member has started, and once it has ended. */
  #onEnded: (() => void) | null = null;
  #ended: Promise<void> = Promise.resolve();

  constructor(platform: ServicePlatform, owner: MemberOwner) {
    this.#platform = platform;
    this.#clock = platform.clock;
    this.dialChild = platform.dialChild;
    this.#ports = platform.channel();
    this.#owner = owner;
    this.#ports.port1.on('message', (message: FromMember) => this.#onMessage(unpackErrors(message)));
  }

  /** @throws MemberFailed if the worker cannot start, and otherwise what `RaftHost.open` throws. */
  async open(settings: MemberSettings, options: ServiceOptions): Promise<Opened> {
    const port = this.#ports.port2;
    if (this.#platform.startMember) this.#platform.startMember(port, settings);
    else await this.#start(port as MessagePort, settings, options);
    this.#ended = new Promise((resolve) => {
      this.#onEnded = resolve;
    });
    return new Promise((resolve, reject) => {
      this.#opening = { resolve, reject };
    });
  }

  /** Returns the settings of a client that sends all calls through the member with this id. */
  clientSettings(options: object, id: string): AnyClientSettings {
    const settings: AnyClientSettings = clientSettings({
      ...options,
      members: [{ id, address: 'this process' }],
      platform: { clock: this.#clock, random: this.#platform.random, dial: this.dial },
      reconnect: { fromMs: 10, toMs: 100 },
    });
    return { ...settings, usesOnlySeeds: true };
  }

  /** Returns why the member is not ready, or null if it does not answer. */
  problems(timeoutMs: number): Promise<readonly string[] | null> {
    return this.ask('problems', timeoutMs);
  }

  readonly dial: Dial = (_to, { group }, owner) => {
    const { port1, port2: port } = this.#platform.channel();
    this.#post({ kind: 'dial', group, port }, [port]);
    return new PortChannel(port1, owner);
  };

  /** Resolves with null if the member has ended, or does not answer in time. */
  ask<Question extends keyof Answers>(
    question: Question,
    timeoutMs: number,
  ): Promise<Answers[Question] | null> {
    if (this.#onEnded === null) return Promise.resolve(null);
    return new Promise((resolve) => {
      const id = ++this.#lastQuestion;
      const timer = new Timer(this.#clock);
      const settle = (answer: Answers[keyof Answers] | null): void => {
        timer.stop();
        this.#questions.delete(id);
        resolve(answer as Answers[Question] | null);
      };
      this.#questions.set(id, settle);
      // If this thread was the one that stalled, the answer is waiting behind the timer.
      timer.start(timeoutMs, () => this.#clock.endOfTurn(() => settle(null)));
      this.#post({ kind: 'ask', id, question });
    });
  }

  /** Closes the host, and ends the worker even if the host does not close. */
  async close(): Promise<void> {
    const timer = new Timer(this.#clock);
    this.#isClosed = true;
    this.#post({ kind: 'close' });
    await Promise.race([this.#ended, new Promise<void>((resolve) => timer.start(CLOSE_WITHIN_MS, resolve))]);
    timer.stop();
    const hasEnded = this.#onEnded === null;
    this.#end();
    this.#opening?.reject(new Closed());
    this.#ports.port1.close();
    // A worker that is stuck in native code never ends.
    const terminated = this.#worker?.terminate();
    if (hasEnded) await terminated;
  }

  async #start(port: MessagePort, given: MemberSettings, options: ServiceOptions): Promise<void> {
    const [entry, isOnMain] = [installedEntry(), runsOnMain(options)];
    const needsScripts = entry === null && (!isOnMain || given.sql !== null);
    const { memberScript: script, sqlScripts } = needsScripts ? await import('../embedded.ts') : {};
    const settings = { ...given, sqlScripts };
    const module = isOnMain ? await loadModule(settings, options) : null;
    if (this.#isClosed) throw new Closed();
    if (module !== null) return serveMember(port, settings, module);
    const [cache, loaders] = [compileCacheFolder(), loadersFor(settings.module)];
    this.#startWorker({ port, settings, entry, script, cache, loaders }, options.resourceLimits);
  }

  #startWorker(workerData: object, limits: ServiceOptions['resourceLimits']): void {
    const resourceLimits = { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB, ...limits };
    try {
      const transferList = [this.#ports.port2 as MessagePort];
      this.#worker = new Worker(WORKER_SCRIPT, { eval: true, workerData, transferList, resourceLimits });
    } catch (error) {
      throw unavailable(error);
    }
    this.#worker.on('error', (error) => this.#onCrashed(error));
    this.#worker.on('exit', (code) => this.#onCrashed(new Error(`it exited with code ${code}`)));
  }

  #onMessage(message: FromMember): void {
    if (message.kind === 'answer') this.#questions.get(message.id)?.(message.answer);
    else if (message.kind === 'closed') this.#end();
    else if (message.kind === 'isolated') this.#owner.onIsolated(message.group, message.error);
    else if (message.kind === 'opened') {
      this.#opening?.resolve(message);
      this.#opening = null;
    } else if (message.kind !== 'failed') this.#owner.onReport(message);
    else if (this.#opening !== null) this.#opening.reject(withAdvice(message.error));
    else {
      const why = `the replica of group ${message.group} has stopped: ${messageOf(message.error)}`;
      this.#owner.onFailed(new MemberFailed(why, { reason: 'replica-stopped', cause: message.error }));
    }
  }

  #onCrashed(cause: unknown): void {
    if (this.#onEnded === null) return;
    this.#opening?.reject(codeOf(cause) === MODULE_FAILED ? moduleFailed(cause) : unavailable(cause));
    this.#end();
    if (this.#opening === null)
      this.#owner.onFailed(
        new MemberFailed(`the worker has crashed: ${messageOf(cause)}`, { reason: 'worker-crashed', cause }),
      );
  }

  #end(): void {
    this.#onEnded?.();
    this.#onEnded = null;
    for (const settle of this.#questions.values()) settle(null);
  }

  #post(message: ToMember, transfer: Port[] = []): void {
    this.#ports.port1.postMessage(message, transfer);
  }
}

/** Adds the remedy that only a service has to the error of a failed start. */
function withAdvice(error: unknown): unknown {
  if (!(error instanceof StorageRefused) || error.reason !== 'in-use') return error;
  const advice =
    'To run a script or a further instance beside a member, set KONTIKI_ROLE=client and KONTIKI_ENDPOINTS. In tests, use `temporary: true`. ' +
    'Under `pm2 reload`, set `waitForDirectoryMs`.';
  return new StorageRefused('in-use', `${error.message} ${advice}`, { cause: error.cause });
}

const unavailable = (cause: unknown): MemberFailed =>
  new MemberFailed(
    `the worker thread could not start: ${messageOf(cause)}. To run the replicas on the application's thread ` +
      "instead, where a blocked event loop delays the cluster, set `thread: 'main'`",
    { reason: 'worker-unavailable', cause },
  );
