package orders

import (
	"net/http"
	"testing"
	"time"

	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

func startOrders(t *testing.T) *Orders {
	response, err := http.Post("http://"+nacosAddress+"/dev/reset", "", nil) // restores testdata/nacos
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	folder := t.TempDir()
	orders, err := Start(nacosAddress, 3000, constant.WithCacheDir(folder), constant.WithLogDir(folder))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(orders.Stop)
	return orders
}

func TestFollowsItsConfiguration(t *testing.T) {
	orders := startOrders(t)
	if currency := orders.Settings().Currency; currency != "EUR" {
		t.Errorf("got %s", currency)
	}
	changed := vo.ConfigParam{DataId: "orders.json", Group: "DEFAULT_GROUP", Content: `{ "currency": "USD" }`}
	if _, err := orders.Config.PublishConfig(changed); err != nil {
		t.Fatal(err)
	}
	for orders.Settings().Currency != "USD" {
		time.Sleep(10 * time.Millisecond)
	}
}

func TestFindsAnotherService(t *testing.T) {
	if address, err := startOrders(t).FindPayments(); err != nil || address != "http://10.0.0.7:8080" {
		t.Errorf("got %q, %v", address, err)
	}
}

func TestRegistersItself(t *testing.T) {
	found, err := startOrders(t).Naming.SelectAllInstances(vo.SelectAllInstancesParam{ServiceName: "orders"})
	if err != nil || len(found) != 1 || found[0].Port != 3000 {
		t.Errorf("got %v, %v", found, err)
	}
}
