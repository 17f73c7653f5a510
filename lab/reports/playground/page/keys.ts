import type { Player } from './player.ts';

export const keyHelp: readonly (readonly [string, string])[] = [
  ['Space', 'run or pause'],
  ['← →', 'step back or forward'],
  ['1 to 7', 'select a replica'],
  ['v', 'propose a value to the selected replica, or to the leader'],
  ['c', 'crash or restart the selected replica'],
  ['x', 'isolate or reconnect the selected replica'],
  ['Esc', 'clear the selection'],
];

/** Returns the handler for a keyboard shortcut, or null if the key has none. */
export function keyHandler(key: string): ((player: Player) => void) | null {
  switch (key) {
    case ' ':
      return (player) => {
        player.isPlaying = !player.isPlaying;
      };
    case 'ArrowLeft':
      return (player) => player.goTo(player.run.moment.steps - 1);
    case 'ArrowRight':
      return (player) => player.step();
    case 'Escape':
      return (player) => {
        player.selected = null;
      };
    case 'v':
      return (player) => {
        const to = player.selected ?? player.run.world.leader?.id;
        if (to !== undefined) player.act({ kind: 'propose', to });
      };
    case 'c':
      return (player) => {
        const replica = player.run.world.replica(player.selected ?? '');
        if (replica !== undefined)
          player.act({ kind: replica.core === null ? 'restart' : 'crash', id: replica.id });
      };
    case 'x':
      return toggleIsolation;
    default:
      return /^[1-7]$/.test(key)
        ? (player) => {
            if (player.run.world.replica(`n${key}`) !== undefined) player.selected = `n${key}`;
          }
        : null;
  }
}

function toggleIsolation(player: Player): void {
  const { replicas, network } = player.run.world;
  const { selected } = player;
  if (selected === null) return;
  const isCutOff = replicas.every(({ id }) => id === selected || network.isCut(id, selected));
  player.act({ kind: isCutOff ? 'reconnect' : 'cut-off', id: selected });
}
