import type { PlainLogger } from '../common/plain-logger.ts';
import { sharedByCopies } from '../platform/copies.ts';
import type { Health, Service } from '../service/service.ts';

/** The shared service of a process, as every copy of Kontiki sees it. This shape is a promise to other releases. */
export interface ProcessService {
  /** Aborts when the process gets a signal to stop. */
  readonly stopping: AbortSignal;
  readonly logger: PlainLogger | undefined;
  /** The options that apply. */
  readonly options: object;
  /** Takes the options of a further evaluation of the application's module. */
  reload(options: object): void;
  get(): Promise<Service>;
  readiness(): Promise<Health>;
  liveness(): Promise<Health>;
  close(): Promise<void>;
}

/** A framework evaluates a module several times, and may bundle a copy of Kontiki into each route. */
export const processState = sharedByCopies<{ service: ProcessService | null }>('web', { service: null });
