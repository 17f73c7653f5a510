import { messageOf } from '../platform/thrown-value.ts';
import type { Dial, DialledChannel } from '../transport/client-channel.ts';
import { tcpDial } from '../transport/tcp/dial.ts';
import type { TcpDialSettings } from '../transport/tcp/dialled-connection.ts';
import { certificatesFor, type Secret } from '../transport/tcp/tls/secret.ts';
import { TlsLinks } from '../transport/tcp/tls/tls.ts';

/** Returns the `Dial` of a client with a secret. A channel waits until the certificates have been derived. */
export function secretDial(secret: Secret, timing: Omit<TcpDialSettings, 'tls'>): Dial {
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
