/**
 * The three servers. `address` is for Raft traffic between the servers, and `http` is for clients. To run on
 * three machines, replace these with the machines' addresses.
 */
const servers = [
  { id: 'n1', address: '127.0.0.1:7001', http: '127.0.0.1:8001' },
  { id: 'n2', address: '127.0.0.1:7002', http: '127.0.0.1:8002' },
  { id: 'n3', address: '127.0.0.1:7003', http: '127.0.0.1:8003' },
];

// `npm run chaos` starts each server with these variables, so that it joins a temporary cluster instead.
const { KONTIKI_ID, KONTIKI_ENDPOINTS, PORT } = process.env;
const fromVariables = () =>
  KONTIKI_ENDPOINTS.split(',')
    .map((endpoint) => endpoint.split('='))
    .map(([id, address]) => ({ id, address, http: `127.0.0.1:${PORT}` }));

export const members = KONTIKI_ID && KONTIKI_ENDPOINTS && PORT ? fromVariables() : servers;
