"""Lists that change while their pages are read."""

from collections.abc import Callable
from typing import Any

import pytest
import trio
import trio.testing
from hypothesis import given
from hypothesis import strategies as st

from nacos_core.client.any_server import configs, services
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.paging import IncompleteList, Listing, PagedList
from nacos_core.client.resources import list_resources
from nacos_core.migration.accounts import load_accounts

NAMES = Listing("names")


def run(function: Callable[[], Any]) -> Any:
    return trio.run(function, clock=trio.testing.MockClock(autojump_threshold=0))


class Table:
    """A list, and the changes that happen before requests, by the number of the request."""

    def __init__(self, rows: list[Any], change: Callable[[int, list[Any]], object] = lambda *_: None) -> None:
        self.rows, self.change, self.requests_count = rows, change, 0

    async def page(self, query: dict[str, str]) -> dict[str, Any]:
        self.requests_count += 1
        self.change(self.requests_count, self.rows)
        number, size = int(query["pageNo"]), int(query["pageSize"])
        return {"pageItems": self.rows[(number - 1) * size : number * size], "totalCount": len(self.rows)}

    async def request(self, method: str, path: str, query: dict[str, str]) -> dict[str, Any]:
        page = await self.page(query)
        return page | {"serviceList": page["pageItems"], "count": page["totalCount"]}


def replace_first(number: int, rows: list[Any]) -> None:
    """The total stays, and no row comes twice."""
    if number == 2:
        rows.append(rows.pop(0) + "-new")


@pytest.mark.parametrize(
    "change",
    [
        lambda number, rows: number == 2 and rows.pop(0),
        lambda number, rows: number == 2 and rows.insert(0, "new"),
        lambda number, rows: number == 2 and rows.append(rows.pop(0)),
        replace_first,
    ],
    ids=["removed", "added", "moved", "replaced"],
)
def test_list_that_changes_between_pages_is_read_again(change):
    table = Table(list("abcdefg"), change)
    assert run(PagedList(table.page, NAMES, 3).read) == table.rows


@given(st.integers(0, 20), st.integers(1, 8), st.integers(1, 12), st.lists(st.integers(-20, 20), max_size=4))
def test_untouched_rows_arrive_once_whatever_changes(count, size, when, places):
    before = [str(each) for each in range(count)]

    def change(number: int, rows: list[str]) -> None:
        for at, place in enumerate(places if number == when else ()):
            if place >= 0:
                rows.insert(place, f"new{at}")
            elif rows:
                rows.pop(place % len(rows))

    async def iterate() -> list[str]:
        return [each async for each in PagedList(table.page, NAMES, size).iterate(str)]

    table = Table(list(before), change)
    found = run(iterate)
    assert len(found) == len(set(found))
    assert set(before) & set(table.rows) <= set(found)


def test_list_of_one_page_takes_one_request():
    table = Table(list("ab"))
    assert (run(PagedList(table.page, NAMES, 3).read), table.requests_count) == (["a", "b"], 1)


def test_row_that_the_server_has_twice_is_no_failure():
    assert run(PagedList(Table(list("abccd")).page, NAMES, 3).read) == list("abcd")


def test_list_that_never_rests_fails():
    table = Table([str(each) for each in range(30)], lambda number, rows: rows.append(rows.pop(0) + "-new"))
    with pytest.raises(IncompleteList, match="the list of names is incomplete"):
        run(PagedList(table.page, NAMES, 10).read)


def test_list_with_fewer_rows_than_its_total_fails():
    async def page(query: dict[str, str]) -> dict[str, Any]:
        return {"pageItems": ["a"] if query["pageNo"] == "1" else [], "totalCount": 2}

    with pytest.raises(IncompleteList, match="counts 2 rows, and has returned 1"):
        run(PagedList(page, NAMES, 10).read)


async def _list_configs(server: AnyServer) -> list[str]:
    return [key[1] async for page in configs.list_configs(server, "dev") for key in page]


async def _list_services(server: AnyServer) -> list[str]:
    return [key[1] async for page in services.list_services(server, "dev") for key in page]


async def _list_users(server: AnyServer) -> list[str]:
    return list((await load_accounts(server)).users)


async def _list_resources(server: AnyServer) -> list[str]:
    return [each["name"] for each in await list_resources(server.admin, "dev")]


@pytest.mark.parametrize("version", [1, 3])
@pytest.mark.parametrize("read", [_list_configs, _list_services, _list_users, _list_resources])
def test_each_kind_of_list_survives_a_removal(read, version):
    fields = ("dataId", "name", "groupName", "username", "role", "resource", "action")
    rows = [dict.fromkeys(fields, str(number)) for number in range(600)]
    server = AnyServer(Table(rows, lambda number, rows: number == 2 and rows.pop(0)), version, release="2.5.1")
    assert run(lambda: read(server)) == [str(number) for number in range(1, 600)]
