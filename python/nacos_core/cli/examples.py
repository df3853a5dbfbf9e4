"""The examples with which each help page begins."""

from typing import Final

_SHOWN_COUNT: Final = 6
_OF_PROGRAM: Final = (
    "dev",
    "login https://nacos.example:8848 --context prod",
    "status",
    "config edit orders.yaml -n shop",
)
_LINES: Final = """\
access report --since 1d
access enforce shop
access release shop
ai list skill
ai show skill pdf
ai get prompt greeting
ai diff prompt greeting 1.0.0 1.1.0
ai publish skill ./pdf
ai online skill pdf 1.1.0
ai offline skill pdf 1.0.0
ai label skill pdf stable 1.1.0
ai set skill pdf --scope public
ai grant skill pdf ann r
ai remove skill pdf --all
backup monday.backup
bench
bench --server http://spare.example:8848 --json
changes list --since 1h -n shop
changes show change-812
changes undo change-812 -m "the pool is too small"
changes approve change-812
changes wait change-812
changes pause change-812
changes continue change-812 --wait
changes reject change-812 -m "wrong host"
changes withdraw change-812
changes submit change-812
changes renew change-812
changes schedule change-812 --at 2027-03-01T02:00
cluster list
cluster add 10.0.0.4:8848
cluster remove 10.0.0.3:8848
cluster transfer
cluster finish-upgrade
cluster resume
cluster secret status
cluster secret retire
cluster promote east
cluster unmerged
cluster recover nacos-data
cluster set-aside nacos-data
completion bash
config list 'orders*' -n shop
config get orders.yaml -n shop
config key set orders.yaml db.pool 30
config edit orders.yaml -n shop
config set orders.yaml --file orders.yaml -m "larger pool"
config compare --from staging --to prod
config promote orders.yaml pool.size --from staging --to prod
config edit orders.yaml --steps 5,25,100 --wait
config set orders.yaml --file orders.yaml --steps 5,25,100
config compare orders.yaml --from staging:shop --to prod:shop
config promote orders.yaml --missing --from staging --dry-run
config remove orders.yaml
config watch orders.yaml
config history orders.yaml
config rollback orders.yaml change-812
config diff orders.yaml change-812
config delivery orders.yaml
config key list orders.yaml
config key get orders.yaml db.pool
config key remove orders.yaml db.legacy
config key add-item orders.yaml hosts db3
config key remove-item orders.yaml hosts db1
config key history orders.yaml db.pool
config key set orders.yaml db.pool 30 --steps 25,100
config key set orders.yaml db.host db2 db.port 3307 --remove db.url
config key set orders.yaml db.password - --review "new password"
config key set orders.yaml hosts '["a", "b"]' --as json
config key get orders.yaml db.password --reveal
config gray start orders.yaml --file orders.yaml --percent 10
config gray list orders.yaml
config gray promote orders.yaml
config gray stop orders.yaml
config export shop.zip -n shop
config import shop.zip -n shop
config plan settings/
config apply settings/ --steps 5,25,100 --wait
context list
context use prod -n shop
context unset
context remove staging
dev
doctor --server https://nacos.example:8848
key new data.key
key rotate data.key
key status --wait 5m
key retire data.key old.key
login https://nacos.example:8848 --context prod
login
logout --context prod
migrate http://old-nacos:8848 --dry-run
namespace list
namespace add shop
namespace protect shop
namespace unprotect shop
namespace remove shop
naming list orders
naming history orders --since 1h
naming callers orders
naming drain 10.0.0.7:8080 --wait-for-caches 35s
naming register orders 10.0.0.7:8080 --persistent
naming deregister orders 10.0.0.7:8080
naming subscribe orders
naming watch 'order*'
naming share orders 10 version=2
naming dismiss orders
naming nearest orders
permission list shop
permission add shop 'shop:*:*' rw
permission remove shop 'shop:*:*' rw
restore monday.backup --data nacos-data
role list
role limit shop 10.0.0.0/8
role add shop ann
role remove shop ann
run --env shop.env --register shop:8080 -- php -S 0.0.0.0:8080
status
status -n shop --context prod
sync shop.conf --config shop.conf --once
sync a.conf --config a.conf --check 'nginx -t' --reload 'nginx -s reload'
sync orders.conf --template upstream.j2 --reload 'nginx -s reload'
tls init nacos.example
token list
token add pipeline --role shop --days 90
token remove pipeline
user list
user add ann
user password ann
user rotate orders --overlap 2d
user status orders --wait 10m
user retire orders
signing-key rotate
signing-key status
signing-key retire
user disable ann
user enable ann
user remove ann
value list
value set pool.size 20 -m "more load"
value set db.password --secret --steps 5,25,100
value get pool.size
value show db.password
value history pool.size
value rollback pool.size 7
value share db.host shop
value remove pool.size
value extract orders.yaml
webhook list
webhook add team https://hooks.example/nacos
webhook change team --url https://hooks.example/new
webhook test team
webhook remove team""".splitlines()


def find_examples(path: str) -> list[str]:
    """Return the first examples of a command or a group, such as ``nacos-core config``."""
    known = _LINES if " " in path else _OF_PROGRAM
    lines = (f"nacos-core {each}" for each in known)
    return [each for each in lines if f"{each} ".startswith(f"{path} ")][:_SHOWN_COUNT]
