// HTTP endpoints and log output for operators.
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { members } from './members.mjs';

/**
 * Handles `/ready` and the `/admin/` routes. Returns true if it handled the request, and false for any other
 * path. Errors are thrown, and the caller must send the error response.
 *
 * There is no authentication: anyone who can reach the server can use these routes. Restrict access to
 * `/admin`.
 */
export async function handleAdminRequest(node, request, response) {
  switch (`${request.method} ${request.url}`) {
    // Readiness check. A 200 means that this server is ready, so it can cover for another server that you
    // stop.
    case 'GET /ready': {
      const { notReady } = node.status();
      response.statusCode = notReady === null ? 200 : 503;
      response.end(`${notReady ?? 'ready'}\n`);
      return true;
    }
    case 'GET /admin/status':
      response.end(`${JSON.stringify(node.status(), null, 2)}\n`);
      return true;
    // Changes the membership. The body is the argument of `changeMembership`, such as {"add":[{"id":"n4"}]}.
    // Only the leader can make the change, so other servers redirect to it.
    case 'POST /admin/members': {
      const change = JSON.parse(await text(request));
      await changeMembers(node, change, request, response);
      return true;
    }
    case 'GET /admin/backup': {
      const backup = node.backup();
      // Read the first chunk before sending anything, so that a backup that cannot start produces an error
      // response.
      const { value } = await backup.next();
      response.write(value);
      await pipeline(backup, response);
      return true;
    }
    default:
      if (!request.url.startsWith('/admin/')) return false;
      response.writeHead(404).end(`no such route: ${request.method} ${request.url}\n`);
      return true;
  }
}

async function changeMembers(node, change, request, response) {
  const { id } = await node.waitForLeader();
  const leaderAddress = id === node.id ? undefined : httpAddressOf(node, id);
  if (leaderAddress)
    return response.writeHead(307, { location: `http://${leaderAddress}${request.url}` }).end();
  try {
    const { voters } = await node.changeMembership(change);
    response.end(`members: ${voters.map(({ id }) => id).join(', ')}\n`);
  } catch (error) {
    // If this server has just lost its leadership, the change was not started. Try again with the new leader.
    if (id !== node.id || error.reason !== 'not-leader') throw error;
    await changeMembers(node, change, request, response);
  }
}

/** Returns a server's HTTP address: from its metadata if it joined later, and otherwise from members.mjs. */
function httpAddressOf(node, id) {
  const metadata = node.status().configuration.voters.find((voter) => voter.id === id)?.metadata;
  return metadata?.http ?? members.find((member) => member.id === id)?.http;
}

/**
 * Logs why this server is not ready once it has had no leader for a few seconds, and again whenever the
 * reason changes. The cluster cannot serve reads or writes without a majority, so the reason names the
 * missing servers.
 */
export function logWhileLeaderless(node) {
  let secondsWithoutLeader = 0;
  let lastLogged = null;
  const check = () => {
    const { leader, notReady } = node.status();
    secondsWithoutLeader = leader === null ? secondsWithoutLeader + 1 : 0;
    if (leader !== null) lastLogged = null;
    if (secondsWithoutLeader <= 3 || notReady === lastLogged) return;
    lastLogged = notReady;
    console.log(`${node.id} is waiting: ${notReady}`);
  };
  setInterval(check, 1_000).unref();
}
