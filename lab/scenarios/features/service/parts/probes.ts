import { sleep } from '../../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { Service } from '../../../../../src/service/service.ts';
import { hasFault } from '../../../../model/scenario/fault-traits.ts';
import { flag } from '../../../../model/scenario/settings.ts';
import type { SimulatedServiceOptions } from '../../../../worlds/world/simulated/service/service-process.ts';
import type { Settings } from '../../../generators/document.ts';
import { pick } from '../../../generators/families.ts';
import type { Running, ServiceDriver, ServicePart, ServiceRun } from './contract.ts';
import { applyStallMsOf } from './hangs.ts';
import { withSettings } from './with-settings.ts';

const INTERVAL_MS = 500;
const TIMEOUT_MS = 3000;
/** A probe may be wrong about the calls that begin within this time. */
const WRONG_MS_MAX = 5000;
/** A longer gap between two answers, or two probes, ends a period of steady service. */
const GAP_MS_MAX = 3 * INTERVAL_MS;

const CALLS = {
  default: { read: ({ kv }: Service) => kv.get('canary'), write: ({ kv }: Service) => kv.delete('canary') },
  sql: {
    read: ({ sql }: Service) => sql.execute('SELECT 1'),
    write: ({ sql }: Service) => sql.execute("DELETE FROM registers WHERE key = 'canary'"),
  },
};

export const probesPart: ServicePart = {
  name: 'probes',
  settings: {
    probes: flag()
      .optional()
      .describe("Compares each instance's readiness probe with the outcomes of its calls. Default: false."),
  },
  generate(random, document) {
    if (!random.chance(300)) return document;
    const probed = withSettings(document, { probes: true });
    if (!random.chance(400)) return probed;
    // Only a long fault can show that a probe stays wrong.
    const on = Object(document.workload.service)['clients-on'] ?? pick(random, ['n2', 'leader of sql']);
    const fault = pick<Settings>(random, [
      { partition: on },
      { partition: { on, direction: pick(random, ['incoming', 'outgoing']) } },
      { partition: { on: on === 'leader of sql' ? 'n3' : on, from: 'leader of sql' } },
      { disk: { on: pick(random, ['n2', 'leader of sql']), [pick(random, ['hang', 'full'])]: true } },
    ]);
    return { ...probed, duration: 12, timeline: [{ at: 500, for: 11_000, fault }] };
  },
  simulate: (context) => (context.spec.probes ? new Probes(context) : undefined),
};

/** The recent calls of one process to one group. */
interface Canary {
  readonly id: NodeId;
  readonly group: keyof typeof CALLS;
  servedAtMs: number;
  servedSinceMs: number;
  /** The last time at which the process served a call, was not ready, was paused, or could not know of its failures. */
  excusedAtMs: number;
}

/**
 * Calls every instance twice a second, and asks its readiness probe.
 *
 * Does not check: the user's state machine, or an instance that serves reads but no writes.
 */
class Probes implements ServiceDriver {
  readonly name = 'probes-truthful';
  readonly property =
    'An instance that fails every call for long while another one serves is not ready, and a healthy one is.';
  readonly checkers = [{ name: this.name, property: this.property, hasExamined: false }];
  readonly #context: ServiceRun;
  readonly #canaries: Canary[] = [];
  #isStopped = false;

  constructor(context: ServiceRun) {
    this.#context = context;
  }

  /** With a short timeout, a slow instance would fail every call although it is rightly ready. */
  options({ sql, ...options }: SimulatedServiceOptions): SimulatedServiceOptions {
    const timeoutMs = Math.max(sql?.client?.timeoutMs ?? 0, TIMEOUT_MS);
    return { ...options, sql: sql && { ...sql, client: { ...sql.client, timeoutMs } } };
  }

  async onReady({ service, threads, signal }: Running): Promise<void> {
    const groups: Canary['group'][] = this.#context.hasSql ? ['default', 'sql'] : ['default'];
    let [probedAtMs, rightAtMs] = [this.#nowMs, this.#nowMs];
    const canaries = groups.map((group) => ({
      id: service.id,
      group,
      servedAtMs: -Infinity,
      servedSinceMs: 0,
      excusedAtMs: probedAtMs,
    }));
    this.#canaries.push(...canaries);
    while (!this.#isStopped && !signal.aborted) {
      // As in Kubernetes, a probe that answers late has failed.
      const { ok, reason } = await service.readiness();
      const isLate = this.#nowMs - probedAtMs > GAP_MS_MAX;
      probedAtMs = this.#nowMs;
      if (ok || isLate || !canaries.every((one) => this.#serves(one)) || !this.#isHealthy(service.id))
        rightAtMs = probedAtMs;
      if (probedAtMs - rightAtMs > WRONG_MS_MAX)
        this.#context.run.report(
          this.name,
          `${service.id} has been healthy and has served calls since ${rightAtMs} ms, but is not ready: ${reason}`,
        );
      const isExcused = !ok || isLate || this.#hasUnnoticedHang(threads);
      for (const canary of canaries) {
        if (isExcused || this.#isBeyondClientProbe(canary)) canary.excusedAtMs = probedAtMs;
        void this.#call(service, canary, () => !signal.aborted && this.#nowMs - probedAtMs <= GAP_MS_MAX);
      }
      await sleep(threads.app.clock, INTERVAL_MS, signal);
    }
  }

  heal(): void {
    this.#isStopped = true;
  }

  get #nowMs(): number {
    return this.#context.run.cluster.nowMs;
  }

  /** A member needs longer to notice a lost leader or a hung disk if the scenario has raised its timeouts. */
  get #noticesWithinMs(): number {
    const { electionTimeout, options } = this.#context.run.scenario.cluster;
    const timeoutMs = Math.max(2 * electionTimeout.toMs, options?.node?.storageStallMs ?? 0);
    return Math.max(WRONG_MS_MAX, timeoutMs + 2 * INTERVAL_MS);
  }

  #hasUnnoticedHang({ machine }: Running['threads']): boolean {
    const { writer } = machine.sqlFiles;
    return writer?.isHung === true && writer.unreadForMs < applyStallMsOf(this.#context.run.scenario);
  }

  /**
   * A client's probe reads only the keys. Of another group it needs a known leader, or nothing with `isolate`
   * (docs/reference/service.md). The client is therefore ready even if none of the members that it reaches serves that group.
   */
  #isBeyondClientProbe({ id, group }: Canary): boolean {
    const { run, spec, instances } = this.#context;
    const client = instances().find((instance) => instance.id === id && instance.runsOn !== id);
    if (client === undefined || group === 'default') return false;
    const reached = instances().filter(
      ({ host, runsOn }) => host && run.cluster.areConnected(client.runsOn, runsOn),
    );
    const serving = this.#canaries.filter((other) => other.group === group && this.#serves(other));
    if (reached.some((member) => serving.some((other) => other.id === member.id))) return false;
    return spec.isolate === true || reached.some(({ host }) => host?.nodes.get(group)?.status().leader);
  }

  #serves({ servedAtMs }: Canary): boolean {
    return this.#nowMs - servedAtMs <= GAP_MS_MAX;
  }

  async #call(service: Service, canary: Canary, isProbed: () => boolean): Promise<void> {
    const { group } = canary;
    const { read, write } = CALLS[group];
    const beganMs = this.#nowMs;
    const isSuspect = beganMs - canary.excusedAtMs > GAP_MS_MAX;
    try {
      await Promise.any(isSuspect ? [read(service), write(service)] : [read(service)]);
      if (!this.#serves(canary)) canary.servedSinceMs = this.#nowMs;
      canary.servedAtMs = canary.excusedAtMs = this.#nowMs;
      for (const checker of this.checkers) checker.hasExamined = true;
    } catch (error) {
      const sinceMs = beganMs - this.#noticesWithinMs;
      const hasServed = (other: Canary): boolean =>
        other.group === group && this.#serves(other) && other.servedSinceMs < sinceMs;
      if (canary.excusedAtMs < sinceMs && isProbed() && this.#canaries.some(hasServed))
        this.#context.run.report(
          this.name,
          `${service.id} is ready, but has failed every call to group ${group} since ${canary.excusedAtMs} ms, while another instance served: ${Object(error).errors}`,
        );
    }
  }

  /** An instance can serve reads while it rightly reports a problem of its storage, or of another group. */
  #isHealthy(id: NodeId): boolean {
    const { cluster, scenario } = this.#context.run;
    const from = this.#context.instances().find((instance) => instance.id === id)?.runsOn;
    if (from === undefined || hasFault(scenario, 'delete-directory', 'state-machine', 'membership'))
      return false;
    const { device, hasRotted } = cluster.machine(from);
    return device.isHealthy && !hasRotted && cluster.machineIds.every((to) => cluster.areConnected(from, to));
  }
}
