import type { Support } from '../../../common/status/node-status.ts';
import { onlyFirst } from '../../state/support.ts';
import type { Features } from '../negotiation/feature-report.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';

const FORMAT = 'format';

const STATE_MACHINE = 'state-machine';

const STAMPS = 'stamps';

export function offerSupport(negotiation: Negotiation, support: Support): void {
  negotiation.offer(FORMAT, support.format);
  negotiation.offer(STATE_MACHINE, support.stateMachine);
  if (support.stamps) negotiation.offer(STAMPS);
}

/** Returns the versions that a peer reported. A peer that names none supports only the first. */
export function supportIn(features: Features): Support {
  return {
    format: features.get(FORMAT) ?? onlyFirst,
    stateMachine: features.get(STATE_MACHINE) ?? onlyFirst,
    ...(features.has(STAMPS) && { stamps: true }),
  };
}
