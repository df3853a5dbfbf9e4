'use strict';

const { execFileSync, spawn } = require('node:child_process');
const { once } = require('node:events');
const { createInterface } = require('node:readline');

// The clients of all processes share the connections of one of them, which uses this port. Without a port of its own, a
// test could get the answers of another test's server. The client reads the variable when it is loaded.
process.env.NODE_CLUSTER_CLIENT_PORT ??= findFreePort();

/** Ask the system, because the client waits forever if its port is in use. Only another process can ask synchronously. */
function findFreePort() {
  const probe = `const server = net.createServer().listen(0, '127.0.0.1', () => {
    process.stdout.write(String(server.address().port));
    server.close();
  });`;
  return execFileSync(process.execPath, ['--eval', probe], { encoding: 'utf8' });
}

/** Start a Nacos server on free ports. It also stops when this process ends, for whatever reason. */
async function startNacos(...options) {
  const server = spawn('nacos-core', ['dev', '--port', '0', '--exit-with-parent', ...options], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  await once(server, 'spawn');
  for await (const line of createInterface({ input: server.stdout })) {
    const stop = async () => {
      server.kill();
      await once(server, 'exit');
    };
    return { address: line.split(' ').at(-1), stop };
  }
  throw new Error('the Nacos server did not start: see its message above');
}

module.exports = { startNacos };
