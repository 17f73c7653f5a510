/**
 * A run on real processes could not get a resource that it needs, such as a temporary directory or a working
 * network proxy server (Toxiproxy). This is a problem of the environment, not a bug or a test result. The
 * message says what to do.
 */
export class SandboxUnavailable extends Error {
  constructor(message: string, cause: unknown) {
    super(message, { cause });
    this.name = 'SandboxUnavailable';
  }
}
