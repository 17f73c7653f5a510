// A preload that prints how many streams its server has open, so that a test can aim a fault at the server of a page.
let count = 0;

require('node:diagnostics_channel').subscribe('http.server.request.start', ({ request, response }) => {
  if (request.method !== 'GET' || !request.url.startsWith('/values?')) return;
  console.log(`open streams: ${++count}`);
  response.on('close', () => console.log(`open streams: ${--count}`));
});
