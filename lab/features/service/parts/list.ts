import type { ServicePart } from './contract.ts';
import { databaseFiles } from './database-files.ts';
import { smallDisks } from './small-disks.ts';

/** The generators and hooks of the parts are called in this order. */
export const serviceParts: readonly ServicePart[] = [smallDisks, databaseFiles];
