import type { Clock } from '../platform/clock.ts';
import { messageOf } from '../platform/thrown-value.ts';
import { Timer } from '../platform/timer.ts';
import type { Dial, DialledChannel, DialOwner } from '../transport/client-channel.ts';
import { tcpDial } from '../transport/tcp/dial.ts';
import type { TcpDialSettings } from '../transport/tcp/dialled-connection.ts';
import { certificatesFor, type Secret } from '../transport/tcp/tls/secret.ts';
import { TlsLinks } from '../transport/tcp/tls/tls.ts';
import { validityProblem } from '../transport/tcp/tls/tls-expiry.ts';
import { ClientSecret } from './client-secret.ts';
import { warnOnce } from './client-warning.ts';

type Timing = Omit<TcpDialSettings, 'tls'>;

/**
 * Returns the `Dial` of a client with a secret or a credential.
 *
 * @param read - Returns the current value for each new channel. Open channels last until a member ends them at their expiry.
 */
export function secretDial(first: Secret, timing: Timing, read?: () => Secret): Dial {
  const secret = new ClientSecret(first, read);
  if (!secret.needsChecks) return dialWith(first, timing);
  const watch = new ExpiryWatch(secret, timing.clock);
  let current: { readonly value: Secret; readonly dial: Dial } | undefined;
  return (to, hello, owner) => {
    const value = watch.check();
    if (current?.value !== value) current = { value, dial: dialWith(value, timing) };
    return current.dial(to, hello, watch.during(owner));
  };
}

/** A channel waits until the certificates have been derived. */
function dialWith(secret: Secret, timing: Timing): Dial {
  const ready = certificatesFor(secret).then((certificates) =>
    tcpDial({ ...timing, tls: new TlsLinks(certificates, timing) }),
  );
  // Each channel reports the failure, but the client may never open one.
  ready.catch(() => {});
  return (to, hello, owner) => {
    let channel: DialledChannel | null = null;
    let isWaiting = true;
    const giveUp = (reason: string): void => {
      if (!isWaiting) return;
      isWaiting = false;
      owner.closed(reason);
    };
    ready.then(
      (dial) => {
        if (isWaiting) channel = dial(to, hello, owner);
      },
      (error: unknown) => giveUp(`cannot derive the certificates of the secret: ${messageOf(error)}`),
    );
    return {
      get queuedBytes() {
        return channel?.queuedBytes ?? 0;
      },
      send: (message) => channel?.send(message),
      expectNews: () => channel?.expectNews?.(),
      close: (reason) => (channel === null ? giveUp(reason) : channel.close(reason)),
    };
  };
}

const CHECK_INTERVAL_MS = 60_000;

/** Warns before a credential expires. A connection can last for months, so a check for each new one would not be enough. */
class ExpiryWatch {
  readonly #secret: ClientSecret;
  readonly #clock: Clock;
  /** Runs only while a channel is open, so that a closed client has no timer. */
  readonly #timer: Timer;
  readonly #owners = new Set<DialOwner>();

  constructor(secret: ClientSecret, clock: Clock) {
    this.#secret = secret;
    this.#clock = clock;
    this.#timer = new Timer(clock);
  }

  /** Returns the current value. */
  check(): Secret {
    const value = this.#secret.reload();
    const { validity } = this.#secret;
    const problem = validity && validityProblem(validity, this.#clock.wall());
    if (problem !== null) warnOnce(problem.message);
    return value;
  }

  /** Keeps checking until the channel of the returned owner has closed. */
  during(owner: DialOwner): DialOwner {
    const watched: DialOwner = {
      receive: (message) => owner.receive(message),
      opened: (welcome) => owner.opened(welcome),
      refused: (refusal) => owner.refused?.(refusal),
      absent: () => owner.absent?.(),
      silent: (isSilent) => owner.silent?.(isSilent),
      closed: (reason) => {
        this.#owners.delete(watched);
        if (this.#owners.size === 0) this.#timer.stop();
        owner.closed(reason);
      },
    };
    this.#owners.add(watched);
    this.#checkLater();
    return watched;
  }

  #checkLater(): void {
    this.#timer.startIfIdle(CHECK_INTERVAL_MS, () => {
      this.#checkLater();
      this.check();
    });
  }
}
