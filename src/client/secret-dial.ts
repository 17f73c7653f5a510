import { messageOf } from '../platform/thrown-value.ts';
import type { Dial, DialledChannel, DialOwner } from '../transport/client-channel.ts';
import { tcpDial } from '../transport/tcp/dial.ts';
import type { TcpDialSettings } from '../transport/tcp/dialled-connection.ts';
import { certificatesFor, holdsCredential, type Secret } from '../transport/tcp/tls/secret.ts';
import { OTHER_SECRET, TlsLinks } from '../transport/tcp/tls/tls.ts';

/** Returns the `Dial` of a client with a secret. A channel waits until the certificates have been derived. */
export function secretDial(secret: Secret, timing: Omit<TcpDialSettings, 'tls'>): Dial {
  const ready = certificatesFor(secret).then((certificates) =>
    tcpDial({ ...timing, tls: new TlsLinks(certificates, timing) }),
  );
  // Each channel reports the failure, but the client may never open one.
  ready.catch(() => {});
  const isNamed = holdsCredential(secret);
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
        if (isWaiting) channel = dial(to, hello, isNamed ? withAdvice(owner) : owner);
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

/** A member of 0.12.0 takes a credential for the certificate of another secret. */
function withAdvice(owner: DialOwner): DialOwner {
  const why =
    'the credential was made from another secret, or the member still runs Kontiki 0.12.0: finish its upgrade first';
  return {
    receive: (message) => owner.receive(message),
    opened: (welcome) => owner.opened(welcome),
    refused: (refusal) => owner.refused?.(refusal),
    absent: () => owner.absent?.(),
    silent: (isSilent) => owner.silent?.(isSilent),
    closed: (reason) => owner.closed(reason.replace(OTHER_SECRET, why)),
  };
}
