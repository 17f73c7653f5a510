import type { Player } from './player.ts';

export const keysInWords: readonly (readonly [string, string])[] = [
  ['Space', 'run or pause'],
  ['← →', 'step back or forward'],
  ['1 to 7', 'select a replica'],
  ['v', 'propose a value to the selected replica, or to the leader'],
  ['c', 'crash or restart the selected replica'],
  ['x', 'isolate or reconnect the selected replica'],
  ['Esc', 'clear the selection'],
];

/** Returns the handler for a keyboard shortcut, or null if the key has none. */
export function actOf(key: string): ((player: Player) => void) | null {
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
        player.chosen = null;
      };
    case 'v':
      return (player) => {
        const to = player.chosen ?? player.run.world.leader?.id;
        if (to !== undefined) player.act({ kind: 'propose', to });
      };
    case 'c':
      return (player) => {
        const replica = player.run.world.replica(player.chosen ?? '');
        if (replica !== undefined)
          player.act({ kind: replica.core === null ? 'restart' : 'crash', id: replica.id });
      };
    case 'x':
      return cutOrJoin;
    default:
      return /^[1-7]$/.test(key)
        ? (player) => {
            if (player.run.world.replica(`n${key}`) !== undefined) player.chosen = `n${key}`;
          }
        : null;
  }
}

function cutOrJoin(player: Player): void {
  const { replicas, network } = player.run.world;
  const { chosen } = player;
  if (chosen === null) return;
  const isCutOff = replicas.every(({ id }) => id === chosen || network.isCut(id, chosen));
  player.act({ kind: isCutOff ? 'reconnect' : 'cut-off', id: chosen });
}
