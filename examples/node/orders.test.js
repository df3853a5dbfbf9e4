'use strict';

const assert = require('node:assert/strict');
const { after, before, test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');

const { startNacos } = require('./nacos-server'); // before the Nacos client is loaded
const { Orders } = require('./orders');

let nacos, orders;

before(async () => {
  nacos = await startNacos('--seed', `${__dirname}/nacos`);
  orders = new Orders(nacos.address);
  await orders.start(3000);
});

after(async () => {
  await orders.stop();
  await nacos.stop();
});

test('follows its configuration', { timeout: 10_000 }, async () => {
  assert.equal(orders.settings.currency, 'EUR');
  await orders.config.publishSingle('orders.json', 'DEFAULT_GROUP', '{ "currency": "USD" }');
  while (orders.settings.currency !== 'USD') await sleep(10);
});

test('finds another service', async () => {
  assert.equal(await orders.findPayments(), 'http://10.0.0.7:8080');
});

test('registers itself', async () => {
  const response = await fetch(`http://${nacos.address}/dev/wait_for?kind=naming.register&name=orders`);
  const request = await response.json();
  assert.equal(request.instances[0].port, 3000);
});
