import { type BootService, Change } from '../../node/base/service.ts';
import type { PluginBoot } from '../../node/runtime/plugin.ts';
import { backoffMs } from '../../platform/backoff.ts';
import { sha256Of } from '../../platform/bytes/digest.ts';
import { type MemberId, sameMember } from '../../raft/identity.ts';
import { type Configuration, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { RaftState } from '../../raft/state.ts';
import type { WriterHooks } from './writer-hooks.ts';

/**
 * Finds out which of this member's SQL functions another member lacks. That member would refuse a command that calls
 * one, while this member applies it. The date rules of a version of SQLite count as functions (`changed-dates.ts`).
 *
 * A member that is down reports nothing, and must not stop the use of every function. So each member confirms a function
 * once it has seen all members report it, and silence counts only against the unconfirmed ones. What a member lacked
 * before its restart counts until it reports again.
 *
 * Reports do not survive this member's own restart, so a report of other date rules also withdraws their confirmation.
 */
export class SharedFunctions implements BootService {
  readonly watches = Change.cluster | Change.deadline;
  readonly #state: RaftState;
  readonly #clock: PluginBoot['clock'];
  readonly #negotiation: PluginBoot['negotiation'];
  readonly #functions: WriterHooks['functions'];
  /** The feature of each function, whose own name may have any character. */
  readonly #features: ReadonlyMap<string, string>;
  #reviewed: Configuration | null = null;
  #isAsking = false;

  constructor(functions: WriterHooks['functions'], { core, clock, negotiation }: PluginBoot) {
    this.#state = core.state;
    this.#clock = clock;
    this.#negotiation = negotiation;
    this.#functions = functions;
    this.#features = new Map(functions.all.map((name) => [name, `f${sha256Of(name).slice(0, 10)}`]));
    for (const feature of this.#features.values()) negotiation.offer(feature);
    negotiation.onReport(() => this.#review());
  }

  begin(): void {
    this.#keepAsking();
  }

  afterDrain({ role }: RaftState): boolean {
    // A server can report before it becomes a member.
    if (this.#reviewed !== currentConfiguration(this.#state)) this.#review();
    for (const peer of role === 'leader' ? this.#peers() : [])
      if (this.#negotiation.reportOf(peer) === null) this.#negotiation.ask(peer);
    return false;
  }

  /** See `WriterHost.lackingFunctions`. */
  lacking(among: readonly string[] = this.#functions.all): Map<string, string> {
    const lacking = new Map<string, string>();
    for (const peer of this.#peers())
      for (const name of this.#lackingOn(peer, among)) lacking.set(name, peer.id);
    return lacking;
  }

  #lackingOn(peer: MemberId, among: readonly string[]): readonly string[] {
    const isSilent = this.#negotiation.reportOf(peer) === null;
    const reported = this.#negotiation.lastReportOf(peer)?.features;
    return among.filter((name) => {
      const feature = this.#features.get(name);
      if (feature === undefined) return false;
      return reported?.has(feature) === false || (isSilent && this.#functions.unconfirmed.includes(name));
    });
  }

  #review(): void {
    this.#reviewed = currentConfiguration(this.#state);
    if (this.#peers().length === 0) return;
    const lacking = this.lacking();
    this.#functions.review((name) => lacking.has(name));
    this.#keepAsking();
  }

  #keepAsking(): void {
    if (!this.#isAsking) this.#askLater(0);
  }

  #askLater(attempts: number): void {
    this.#isAsking = this.#functions.unconfirmed.length > 0;
    if (!this.#isAsking) return;
    const fromMs = this.#state.options.heartbeatIntervalMs;
    this.#clock.setTimer(backoffMs({ fromMs, toMs: 16 * fromMs }, attempts), () => {
      for (const peer of this.#peers()) this.#negotiation.ask(peer);
      this.#askLater(attempts + 1);
    });
  }

  #peers(): MemberId[] {
    return members(currentConfiguration(this.#state)).filter(
      (member) => !sameMember(member, this.#state.self),
    );
  }
}
