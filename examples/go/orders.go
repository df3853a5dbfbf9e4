// Package orders is a service that follows its configuration, registers itself, and finds the service "payments".
package orders

import (
	"encoding/json"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/clients/config_client"
	"github.com/nacos-group/nacos-sdk-go/v2/clients/naming_client"
	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

type Settings struct {
	Currency string `json:"currency"`
}

type Orders struct {
	Config   config_client.IConfigClient
	Naming   naming_client.INamingClient
	settings atomic.Pointer[Settings]
}

// Start connects to Nacos and registers this instance.
func Start(nacosAddress string, port uint64, options ...constant.ClientOption) (*Orders, error) {
	host, nacosPort, err := net.SplitHostPort(nacosAddress)
	if err != nil {
		return nil, err
	}
	number, err := strconv.ParseUint(nacosPort, 10, 16)
	if err != nil {
		return nil, err
	}
	param := vo.NacosClientParam{
		ClientConfig:  constant.NewClientConfig(options...),
		ServerConfigs: []constant.ServerConfig{*constant.NewServerConfig(host, number)},
	}
	orders := &Orders{}
	if orders.Config, err = clients.NewConfigClient(param); err != nil {
		return nil, err
	}
	if orders.Naming, err = clients.NewNamingClient(param); err != nil {
		return nil, err
	}
	content, err := orders.Config.GetConfig(vo.ConfigParam{DataId: "orders.json", Group: "DEFAULT_GROUP"})
	if err != nil {
		return nil, err
	}
	if err = orders.apply(content); err != nil {
		return nil, err
	}
	err = orders.Config.ListenConfig(vo.ConfigParam{
		DataId: "orders.json", Group: "DEFAULT_GROUP",
		OnChange: func(_, _, _, content string) { _ = orders.apply(content) },
	})
	if err != nil {
		return nil, err
	}
	_, err = orders.Naming.RegisterInstance(vo.RegisterInstanceParam{
		ServiceName: "orders", Ip: "127.0.0.1", Port: port, Weight: 1, Enable: true, Healthy: true, Ephemeral: true,
	})
	return orders, err
}

func (orders *Orders) apply(content string) error {
	settings := &Settings{}
	if err := json.Unmarshal([]byte(content), settings); err != nil {
		return err
	}
	orders.settings.Store(settings)
	return nil
}

// Settings returns the current settings.
func (orders *Orders) Settings() Settings { return *orders.settings.Load() }

// FindPayments returns the address of an instance of the service "payments".
func (orders *Orders) FindPayments() (string, error) {
	instance, err := orders.Naming.SelectOneHealthyInstance(vo.SelectOneHealthInstanceParam{ServiceName: "payments"})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("http://%s:%d", instance.Ip, instance.Port), nil
}

// Stop closes the connections, which also removes this instance.
func (orders *Orders) Stop() {
	orders.Config.CloseClient()
	orders.Naming.CloseClient()
}
