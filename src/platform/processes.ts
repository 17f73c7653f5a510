/** A program that runs in a child process. */
export interface Program {
  /** The path of its built module in the package. */
  readonly module: string;
  /** The only place where it may create temporary files. */
  readonly directory: string;
}

/** Starts a program. It never throws: a process that cannot start is reported as one that has exited. */
export type Spawn = (program: Program, owner: ChildOwner) => Child;

/** The parent's end of a child process. Messages are arrays, and arrive in order as structured clones. */
export interface Child {
  send(message: readonly unknown[]): void;
  /** Ends the process even in the middle of native code. `onExit` follows. */
  kill(): void;
}

export interface ChildOwner {
  onMessage(message: never): void;
  /** Called about twice a second while the process uses the processor. */
  onBusy?(): void;
  /** Called once, after the last message, when the process holds no file any more. */
  onExit(exit: ChildExit): void;
}

export interface ChildExit {
  readonly cause: string;
  /** Present if the process has ended itself in `Parent.limited`. */
  readonly exceeded?: keyof WorkLimits | undefined;
}

export interface WorkLimits {
  readonly timeMs: number;
  /** The most by which the resident memory may grow. */
  readonly memoryBytes: number;
  /** The least free space that the work must leave on the disk of the program's directory. */
  readonly freeBytes?: number | undefined;
}

/** The child's end. */
export interface Parent {
  /** Resolves once the message arrives even if this process then blocks or dies. */
  send(message: readonly unknown[]): Promise<void>;
  listen(listener: (message: never) => void): void;
  /**
   * Lets another thread of the parent connect to this process, in place of any earlier one, and replies to each of its
   * messages. Resolves with the secret address for `DialChild`, or with null if the system cannot provide one.
   */
  acceptDirect(reply: (message: never) => readonly unknown[]): Promise<string | null>;
  /** Runs synchronous work, and kills this process if the work exceeds a limit. */
  limited<T>(limits: WorkLimits, work: () => T): T;
}

/** Connects directly to a child process of another thread. It never throws: a failure is reported as a close. */
export type DialChild = (
  address: string,
  owner: { onMessage(message: never): void; onClosed(): void },
) => DirectConnection;

export interface DirectConnection {
  send(message: readonly unknown[]): void;
  close(): void;
}

/** Runs a program on the caller's thread. Its messages may hold functions, but nothing can interrupt it. */
export function spawnInThread(serve: (parent: Parent) => void): Spawn {
  return (_program, owner) => {
    let listener: (message: never) => void = () => {};
    serve({
      send: async (message) => queueMicrotask(() => owner.onMessage(message as never)),
      listen: (given) => {
        listener = given;
      },
      acceptDirect: async () => null,
      limited: (_limits, work) => work(),
    });
    return {
      send: (message) => queueMicrotask(() => listener(message as never)),
      kill: () => queueMicrotask(() => owner.onExit({ cause: 'closed' })),
    };
  };
}
