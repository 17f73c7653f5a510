import { Toxiproxy } from 'toxiproxy-node-client';
import { callToxiproxy } from './client.ts';

/**
 * Returns a client of the Toxiproxy at `url`. Its requests go through `callToxiproxy`, because the package's own `fetch`
 * would send no token, and would obey HTTP_PROXY.
 */
export function toxiproxyAt(url: string): Toxiproxy {
  const client = new Toxiproxy(url);
  const responseOf = (body: string) => ({ data: body === '' ? undefined : JSON.parse(body) });
  client.api.getText = (to) => callToxiproxy('GET', to);
  client.api.get = (to) => callToxiproxy('GET', to).then(responseOf);
  client.api.post = (to, body) => callToxiproxy('POST', to, { body }).then(responseOf);
  client.api.delete = async (to) => void (await callToxiproxy('DELETE', to));
  return client;
}
