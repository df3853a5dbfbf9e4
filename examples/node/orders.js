'use strict';

const { NacosConfigClient, NacosNamingClient } = require('nacos');

const logger = { ...console, info() {} };

/** A service that follows its configuration, registers itself, and finds the service `payments`. */
class Orders {
  constructor(nacosAddress) {
    this.config = new NacosConfigClient({ serverAddr: nacosAddress });
    this.config.on('error', logger.error);
    this.naming = new NacosNamingClient({ serverList: nacosAddress, namespace: 'public', logger });
  }

  async start(port) {
    await new Promise(resolve => {
      this.config.subscribe({ dataId: 'orders.json', group: 'DEFAULT_GROUP' }, content => {
        this.settings = JSON.parse(content);
        resolve();
      });
    });
    await this.naming.ready();
    await this.naming.registerInstance('orders', { ip: '127.0.0.1', port });
  }

  async findPayments() {
    const [instance] = await this.naming.selectInstances('payments');
    return `http://${instance.ip}:${instance.port}`;
  }

  async stop() {
    this.config.close();
    await this.naming.close();
  }
}

module.exports = { Orders };
