import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import { localFilesOf, type QuarantinedCopy } from '../../storage/local-files.ts';
import type { Boot } from '../base/boot.ts';
import type { BootService } from '../base/service.ts';

/** An operator may move a folder away while the replica runs. */
const REFRESH_MS = 60_000;

interface QuarantinedStates {
  quarantined(): Promise<readonly QuarantinedCopy[]>;
}

/** Lists a replica's quarantined copies for its status and metrics, so that an operator sees them before they block a start. */
export class QuarantineList implements BootService {
  copies: readonly QuarantinedCopy[] = [];
  readonly #sources: readonly (QuarantinedStates | null | undefined)[];
  readonly #timer: Timer;
  #refreshes = 0;

  constructor({ instance }: Boot, states: QuarantinedStates | null, clock: Clock) {
    this.#sources = [localFilesOf(instance), states];
    this.#timer = new Timer(clock);
  }

  begin(): void {
    void this.refresh();
  }

  stop(): void {
    this.#refreshes += 1;
  }

  async refresh(): Promise<void> {
    const refresh = ++this.#refreshes;
    const lists = await Promise.all(this.#sources.map((source) => source?.quarantined() ?? [])).catch(
      () => null,
    );
    if (refresh !== this.#refreshes) return;
    this.copies = lists?.flat() ?? this.copies;
    if (lists === null || this.copies.length > 0) this.#timer.start(REFRESH_MS, () => void this.refresh());
  }
}
