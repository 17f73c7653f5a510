import type { Certification, CertifyOptions } from '../../../lab/index.ts';
import { certifyAfter } from '../../../lab/user-tests/certification/certify.ts';
import type { Workload } from '../../../lab/user-tests/certification/verification/workload.ts';
import { fileStorage } from '../../../src/storage/index.ts';

const fill: Workload = ['append to all', ...Array.from({ length: 4 }, () => 'append a long entry' as const)];
export const oldFilesWorkload: Workload = [...fill, ...fill, ...fill, 'append to all', 'compact', 'wait'];

/**
 * Certifies the file storage while it moves live entries out of old segment files. One log fills three files
 * and is then compacted, while another log has an entry in each file. Those entries are moved so that all
 * files but the last can be deleted.
 */
export function certifyOldFiles(states: CertifyOptions): Promise<Certification> {
  return certifyAfter(
    oldFilesWorkload,
    (platform) => fileStorage({ directory: '/data', segmentBytes: 4096, platform }),
    states,
  );
}
