/**
 * The host, or the external Toxiproxy server, could not provide what a run on real processes needs. This is
 * neither a bug in the lab nor a test result. The message says what to do.
 */
export class SandboxUnavailable extends Error {
  constructor(message: string, cause: unknown) {
    super(message, { cause });
    this.name = 'SandboxUnavailable';
  }
}
