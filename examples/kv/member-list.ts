import { InvalidArgumentError } from 'commander';

export interface KvMember {
  readonly id: string;
  /** The `host:port` address of the member's Raft transport. */
  readonly raft: string;
  /** The `host:port` address of the member's HTTP server. */
  readonly http: string;
}

/**
 * An existing member that a joining replica contacts first. Its HTTP address is optional, because the cluster
 * supplies it later.
 */
export type KvSeed = Omit<KvMember, 'http'> & { readonly http: string | null };

/**
 * Parses a list such as `n1=127.0.0.1:9001/127.0.0.1:8001,n2=...`. Each item has an id, a Raft address and an
 * HTTP address.
 */
export function parseMembers(text: string): KvMember[] {
  return text.split(',').map((part) => {
    const { id, raft, http } = parseOne(part, 'id=raftHost:port/httpHost:port');
    if (http === null)
      throw new InvalidArgumentError(`${JSON.stringify(part)} is missing the /httpHost:port part`);
    return { id, raft, http };
  });
}

/**
 * Parses a list such as `n1=127.0.0.1:9001,n2=...`. Each item has an id, a Raft address and an optional HTTP
 * address.
 */
export function parseSeeds(text: string): KvSeed[] {
  return text.split(',').map((part) => parseOne(part, 'id=raftHost:port[/httpHost:port]'));
}

export function parseAddress(text: string): string {
  if (!/^[^/]+:\d+$/.test(text)) {
    throw new InvalidArgumentError(`expected host:port, found ${JSON.stringify(text)}`);
  }
  return text;
}

export function formatMembers(members: readonly KvMember[]): string {
  return members.map(({ id, raft, http }) => `${id}=${raft}/${http}`).join(',');
}

function parseOne(part: string, expected: string): KvSeed {
  const match = /^([^=]+)=([^/]+:\d+)(?:\/([^/]+:\d+))?$/.exec(part.trim());
  const [, id, raft, http = null] = match ?? [];
  if (id === undefined || raft === undefined) {
    throw new InvalidArgumentError(`expected ${expected}, found ${JSON.stringify(part)}`);
  }
  return { id, raft, http };
}
