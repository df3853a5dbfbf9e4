"""An ordinary site keeps what people have changed, for a year and across a kill."""

import pytest

from support.changes import CHANGE, INSTANCE, list_changes
from support.ordinary_site import SERVICE_SIZES, open_site


@pytest.mark.thorough
def test_people_take_back_their_changes_after_a_year(tmp_path):
    with open_site(tmp_path) as site:
        site.age()
        site.chatter(150)
        site.skip(29)
        site.restart(site.cluster.nodes[0])
        admin = site.user()
        assert admin.do("GET", "/nacos/v3/admin/ns/service/list", namespaceId="prod")["totalCount"] == 0
        assert not admin.do("GET", f"{CHANGE}/list")["isShortened"]
        assert {item["groupName"] for it in list_changes(site.user("team-0")) for item in it["items"]} == {"team-0"}
        site.take_back_one()
        assert {place: admin.content(**place._asdict()) for place in site.contents} == site.contents
        with site.run_services():
            for name, count in {"workers": 4, **{f"service-of-{size}": size for size in SERVICE_SIZES}}.items():
                assert len(admin.do("GET", f"{INSTANCE}/list", namespaceId="prod", serviceName=name)) == count
