import type { EventMessage } from '../node/base/channels.ts';
import type { Clock } from '../platform/clock.ts';
import type { writeIgnoreFile } from '../platform/files/own-folder.ts';
import type { Heap } from '../platform/heap.ts';
import type { DialChild } from '../platform/processes.ts';
import type { Random } from '../platform/random.ts';
import type { sqlDatabase } from '../sqlite/index.ts';
import type { fileStorage } from '../storage/index.ts';
import type { Dial } from '../transport/client-channel.ts';
import type { TcpTransportOptions, Transport } from '../transport/index.ts';
import type { ALSO_IPV6 } from '../transport/node-hooks.ts';
import type { protectDirectory } from './inputs/data-directory.ts';
import type { deleteStandaloneFile, writeStandaloneFile } from './inputs/standalone-file.ts';
import type { logProcessWarnings } from './monitoring/process-warnings.ts';
import type { DirectoryWaiter } from './replicas/directory-wait.ts';
import type { containSchemaRejections } from './replicas/schema-rejections.ts';
import type { MemberSettings } from './settings.ts';

/** As much of a `MessagePort` as a service uses. */
export interface Port {
  postMessage(message: unknown, transfer?: readonly unknown[]): void;
  on<Message>(event: 'message' | 'close', listener: (message: Message) => void): unknown;
  close(): void;
}

/** All that the application's thread of a service needs of its machine. The lab replaces it. */
export interface ServicePlatform {
  readonly clock: Clock;
  readonly random: Random;
  /** The environment variables. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Names the process as the holder of a lock. */
  readonly processName: string;
  /** Returns a new pair of ports. The first stays on this thread, and the second goes to the member. */
  channel(): { readonly port1: Port; readonly port2: Port };
  /** Absent in a simulation, which does not own the process. */
  readonly logProcessWarnings?: typeof logProcessWarnings;
  /** Absent in a simulation, which has no command line. */
  readonly writeStandaloneFile?: typeof writeStandaloneFile;
  readonly deleteStandaloneFile?: typeof deleteStandaloneFile;
  /** Absent in a simulation, which has no real directory. */
  readonly writeIgnoreFile?: typeof writeIgnoreFile;
  readonly protectDirectory?: typeof protectDirectory;
  /** The heap of the application's thread. A simulation has none. */
  readonly heap?: Heap;
  /** Connects a client instance to the members, in place of TCP. */
  readonly dial?: Dial;
  /** Connects to a query process of the member. */
  readonly dialChild?: DialChild;
  /** Starts the member, in place of a worker thread. */
  readonly startMember?: (port: Port, settings: MemberSettings) => void;
}

/** All that the member's thread needs of its machine. The lab replaces it. */
export interface MemberPlatform {
  /** The clock and randomness of the host and its state machines. Default: the real ones. */
  readonly host?: { readonly clock: Clock; readonly random: Random };
  /** Absent unless the member has a thread of its own. */
  readonly logProcessWarnings?: typeof logProcessWarnings | undefined;
  /** Absent unless Kontiki has started the member's thread. */
  readonly containSchemaRejections?: typeof containSchemaRejections;
  /** Absent in a simulation, where a machine runs one process. */
  waitForDirectory?(settings: MemberSettings, waiter: DirectoryWaiter): Promise<void>;
  /** Returns the function that ends the warnings. Absent in a simulation, because they are meant for an operator. */
  warnOfSlowStart?(settings: MemberSettings, warn: (message: string) => void): () => void;
  readonly fileStorage: typeof fileStorage;
  readonly sqlDatabase: typeof sqlDatabase;
  transport(options: TcpTransportOptions & { readonly [ALSO_IPV6]: boolean }): Transport;
  /** Passes the events of all nodes on this thread to `listener`, until the returned function is called. */
  subscribe(listener: (message: EventMessage) => void): () => void;
}
