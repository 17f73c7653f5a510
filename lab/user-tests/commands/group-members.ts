import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

interface ListedProcess {
  readonly pid: number;
  readonly group: number;
  readonly state: string;
}

/** Returns whether a process group has a living process besides its first. A zombie has ended, even if no parent collects it. */
export function hasOtherProcesses(leader: number): boolean {
  const all = process.platform === 'linux' ? listFromProc() : listFromPs();
  return all.some(({ pid, group, state }) => group === leader && pid !== leader && !state.startsWith('Z'));
}

/** Small container images have no `ps`. */
function listFromProc(): ListedProcess[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      try {
        // The field before the last `)` is the name of the command, which can contain any character.
        const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
        const [state = '', , group] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
        return { pid: Number(pid), group: Number(group), state };
      } catch {
        // The process has ended since the folder was listed.
        return [];
      }
    });
}

function listFromPs(): ListedProcess[] {
  return execFileSync('ps', ['-A', '-o', 'pid=', '-o', 'pgid=', '-o', 'stat='], { encoding: 'utf8' })
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .map(([pid, group, state = '']) => ({ pid: Number(pid), group: Number(group), state }));
}
