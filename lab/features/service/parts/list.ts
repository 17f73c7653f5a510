import type { ServicePart } from './contract.ts';

/** The generators and hooks of the parts are called in this order. */
export const serviceParts: readonly ServicePart[] = [];
