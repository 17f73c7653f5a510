import { archivePart } from '../../archive/service-part.ts';
import { applySpeedPart } from './apply-speed.ts';
import { backupPremisesPart } from './backup-premises.ts';
import { clientCallsPart } from './client-calls.ts';
import type { ServicePart } from './contract.ts';
import { databaseFiles } from './database-files.ts';
import { definitionPart } from './definition.ts';
import { endingsPart } from './endings.ts';
import { hangsPart } from './hangs.ts';
import { loadPart } from './load.ts';
import { ownMachinePart } from './own-machine.ts';
import { probesPart } from './probes.ts';
import { progressPart } from './progress/part.ts';
import { readPremisesPart } from './read-premises.ts';
import { sharedCommitsPart } from './shared-commits/part.ts';
import { runAheadPart } from './shared-commits/run-ahead.ts';
import { smallDisks } from './small-disks.ts';
import { smallHeapPart } from './small-heap.ts';
import { sqlArgumentsPart } from './sql-arguments.ts';
import { sqliteVersionsPart } from './sqlite-versions.ts';
import { trialPremisesPart } from './trial-premises.ts';
import { upkeepPart } from './upkeep.ts';
import { writerPremisesPart } from './writer-premises.ts';

/** The generators and hooks of the parts are called in this order. */
export const serviceParts: readonly ServicePart[] = [
  smallHeapPart,
  probesPart,
  ownMachinePart,
  definitionPart,
  clientCallsPart,
  endingsPart,
  trialPremisesPart,
  writerPremisesPart,
  backupPremisesPart,
  readPremisesPart,
  hangsPart,
  smallDisks,
  upkeepPart,
  databaseFiles,
  sharedCommitsPart,
  sqlArgumentsPart,
  applySpeedPart,
  // The load's generator replaces whole scenarios, so it must follow those above.
  loadPart,
  progressPart,
  runAheadPart,
  sqliteVersionsPart,
  archivePart,
];
