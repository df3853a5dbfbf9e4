"""Pages show the present: one state of a change, no old state after a login, and no all-clear beside a failure."""

import re
import time
from contextlib import ExitStack

import pytest
from playwright.sync_api import expect

import nacos_core
from console.applications import Applications
from console.conftest import accessibility_errors
from console.test_overview import WELL, lines
from console.test_review import log_in
from console.test_services import register
from features.config.wire.test_console_configs import md5
from nacos_core.cli.changes.rows import describe_returned
from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import ClusterProcess
from support.node_process import NodeProcess
from support.patience import wait_until
from support.reviews import REQUEST, User, id_of
from support.wire import phrases
from support.wire.client import GrpcConnection

ROLLOUT = "/nacos/v3/admin/cs/rollout"
OLD, NEW = "port: 1\n", "port: 2\n"


def state_of(page):
    return page.get_by_role("main").locator("header").first.locator(".tag").first


def listen(client, key, content, token=""):
    """Let a client report that it has this content."""
    context = {"dataId": key["dataId"], "group": "G", "tenant": key["namespaceId"], "md5": md5(content)}
    client.call("ConfigBatchListenRequest", {"listen": True, "configListenContexts": [context]}, {"accessToken": token})


def connect(stack, node, key, count, token=""):
    clients = [stack.enter_context(GrpcConnection(node.grpc_port)) for _ in range(count)]
    for number, each in enumerate(clients):
        each.set_up(client_ip=f"10.8.0.{number}")
        listen(each, key, OLD, token)
    return clients


def add_config(user):
    key = {"namespaceId": phrases.unique("shop"), "groupName": "G", "dataId": "a.yaml"}
    assert user.publish(OLD, **key).status == 200
    return key


def test_request_in_steps_has_one_state_until_after_its_abort(guarded, accounts, open_view) -> None:
    admin, name = User(guarded.port, accounts.token), phrases.unique("ann")
    key = add_config(admin)
    ann = User(guarded.port, accounts.add(name, **{key["namespaceId"]: "rw"}))
    with ExitStack() as stack:
        clients = connect(stack, guarded, key, 4, admin.token)
        terms = {"review": "open", "changeMessage": "new port", "steps": "25,100", "pauseSeconds": 600}
        id = id_of(ann.ask("POST", ROLLOUT, **key, content=NEW, **terms))
        change_id = ann.show(id)["request"]["changeId"]
        request = open_view(f"review?id={id}", guarded)
        log_in(request, "nacos", ADMINISTRATOR_PASSWORD)
        expect(request.get_by_text("25, 100 % of the clients, with pauses of 10 min")).to_be_visible()
        expect(request.get_by_role("main")).not_to_contain_text("rollout.start")
        request.get_by_role("button", name="Approve").click()
        expect(request.get_by_role("dialog")).to_contain_text("The rollout starts at once.")
        request.get_by_role("dialog").get_by_role("button", name="Approve").click()
        expect(state_of(request)).to_have_text("Rolling out · 25 %")

        page = request.context.new_page()
        page.goto(f"http://{guarded.address}/nacos/ui/gray?namespace={key['namespaceId']}")
        expect(page.get_by_role("row").filter(has_text="a.yaml")).to_contain_text(re.compile(r"\D25 %"))
        page.goto(f"http://{guarded.address}/nacos/ui/change?id={change_id}")
        card = page.get_by_role("article")
        expect(card.get_by_role("row", name="New version")).to_contain_text("1 of 1 addresses are healthyDelivering")
        listen(clients[0], key, NEW, admin.token)
        card.get_by_role("button", name="Abort").click()
        page.get_by_role("dialog").get_by_role("button", name="Abort").click()
        expect(card).to_contain_text("Now 3 of 4 clients have the old content again.Still without it: 10.8.0.0")
        listen(clients[0], key, OLD, admin.token)
        expect(card).to_contain_text("Now 4 of 4 clients have the old content again.")
        expect(card.get_by_role("table", name="Past evidence")).not_to_contain_text("are healthy")
        assert accessibility_errors(page) == []
        for state in (state_of(request), state_of(page), card.get_by_role("status")):
            expect(state).to_have_text("Aborted")

        page.goto(f"http://{guarded.address}/nacos/ui/audit?object={change_id}")
        page.get_by_role("row").filter(has_text="Abort rollout").get_by_role("link").click()
        page.get_by_role("dialog").get_by_role("link", name=change_id).click()
        expect(state_of(page)).to_have_text("Aborted")


def test_continue_allows_only_the_step_that_its_dialog_showed(node, open_view) -> None:
    user = User(node.port, "")
    key = add_config(user)
    id = user.do("POST", ROLLOUT, **key, content=NEW, steps="25,50,100", pauseSeconds=1)["changeId"]

    def waits_in(step):
        (found,) = user.do("GET", f"{ROLLOUT}/list", **key)
        return (found["state"], found["step"]) == ("waiting", step)

    page = open_view(f"change?id={id}")
    expect(state_of(page)).to_contain_text("Waits for a person")  # it has no clients
    step = user.do("GET", f"{ROLLOUT}/list", **key)[0]["step"]
    with page.expect_response("**/forecast/**"):
        page.get_by_role("button", name="Continue").click()
    user.do("POST", f"{ROLLOUT}/continue", **key)
    wait_until(lambda: waits_in(step + 1))
    page.get_by_role("button", name="Continue without evidence").click()
    expect(page.get_by_role("dialog").get_by_role("alert")).to_be_visible()
    assert waits_in(step + 1)
    user.do("POST", f"{ROLLOUT}/abort", **key)


@pytest.fixture
def cluster(tmp_path):
    with ClusterProcess(tmp_path) as running:
        running.start()
        yield running


@pytest.fixture
def new_node(tmp_path):
    with NodeProcess(tmp_path) as running:
        yield running


def test_pages_follow_a_schedule_and_a_rollout_through_a_change_of_leader(cluster, open_view) -> None:
    with ExitStack() as stack:
        leader, follower = cluster.leader(), cluster.followers()[0]
        user = User(follower.port, "")
        timed, stepped = add_config(user), add_config(user)
        clients = connect(stack, follower, stepped, 4)
        started = user.do("POST", ROLLOUT, **stepped, content=NEW, steps="25,100", pauseSeconds=600)
        rollout = open_view(f"change?id={started['changeId']}", follower)
        expect(state_of(rollout)).to_have_text("Rolling out · 25 %")
        terms = {"review": "scheduled", "reviewAt": int(time.time() + 10) * 1000, "changeMessage": "tonight"}
        schedule = open_view(f"review?id={id_of(user.publish(NEW, **timed, **terms))}", follower)
        expect(state_of(schedule)).to_contain_text("Scheduled")
        leader.kill()
        expect(state_of(schedule)).to_have_text("Applied")
        assert user.content(**timed) == NEW
        expect(schedule.get_by_role("button", name="Withdraw")).to_have_count(0)

        listen(clients[0], stepped, NEW)
        user.do("POST", f"{ROLLOUT}/abort", **stepped)
        expect(state_of(rollout)).to_have_text("Aborted")
        expect(rollout.get_by_role("article")).to_contain_text("Still without it: 10.8.0.01 member does not report")


def test_ended_login_cannot_be_dismissed(guarded, accounts, open_view) -> None:
    accounts.add(user := phrases.unique("ann"), public="rw")
    page = open_view("services", guarded)
    log_in(page, user)
    expect(page.get_by_role("heading", name="Services")).to_be_visible()
    accounts.do("PUT", "user", username=user, newPassword="another tune")
    login = page.get_by_role("dialog", name="Log in")
    expect(login).to_be_visible()
    for _ in range(4):
        page.keyboard.press("Escape")
    expect(login).to_be_visible()
    log_in(page, user, "another tune")
    expect(login).to_have_count(0)


def test_one_lost_instance_of_three_or_a_warning_ends_the_all_clear(new_node, open_view) -> None:
    with Applications(node := new_node) as shop:
        first, second, _ = (shop.start("Orders", f"10.7.0.{number}") for number in range(3))
        page = open_view("", node)
        expect(page.get_by_text(WELL)).to_be_visible()
        first.close()
        page.goto(f"http://{node.address}/nacos/ui/services?namespace={shop.namespace}&name=oRD")
        expect(page.locator(".tag.warn")).to_have_text("2 of 3 serving")
        page.get_by_role("link", name="Orders").click()
        expect(page.locator(".service > header .tag.warn")).to_have_text("2 of 3 serving")
        page.get_by_role("link", name="Overview").click()
        line = lines(page, "Services that have lost instances")
        expect(line).to_contain_text("1 of 3 instances lost")
        expect(page.get_by_text(WELL)).to_have_count(0)
        line.get_by_role("button", name="Dismiss").click()
        page.get_by_role("dialog").get_by_role("button", name="Dismiss").click()
        expect(page.get_by_text(WELL)).to_be_visible()

        key = {"namespaceId": shop.namespace, "groupName": "G", "dataId": "a.yaml"}
        assert User(node.port, "").publish(OLD, **key).status == 200
        listen(second, key, OLD)
        report = {"dataId": "a.yaml", "group": "G", "md5": md5(OLD), "outcome": "applied"}
        shop.send(
            second,
            "ConfigReportRequest",
            {"tenant": shop.namespace, "reports": [report | {"warning": "the key prot is ignored"}]},
        )
        page.reload()
        expect(lines(page, "applied with a warning")).to_contain_text("1 client warns · the key prot is ignored")
        expect(page.get_by_text(WELL)).to_have_count(0)

        second.close()
        shop.start("Orders", "10.7.0.1", listens=["a.yaml"])
        page.reload()
        expect(page.get_by_text("instances have failed after one of the latest changes")).to_be_visible()
        expect(page.get_by_text(WELL)).to_have_count(0)


def test_overview_shows_its_rows_before_their_keys(guarded, accounts, open_view) -> None:
    admin, held = User(guarded.port, accounts.token), []
    key = add_config(admin)
    admin.publish(NEW, **key)
    accounts.add(user := phrases.unique("ann"), **{key["namespaceId"]: "rw"})
    page = open_view("", guarded)
    with page.route(re.compile("change/list.*keys=true"), lambda route: held.append(route)):
        with page.expect_request(re.compile("keys=true")):
            log_in(page, user)
        expect(lines(page, "Latest changes")).to_have_count(2)
        expect(page.locator(".changed-keys")).to_have_count(0)
        held.pop().continue_()
        expect(page.locator(".changed-keys")).to_have_text("port")


@pytest.mark.parametrize("gone", ["show=gray:canary", "version=0123"])
def test_filter_of_something_that_has_gone_hides_no_client(node, open_view, gone) -> None:
    key = add_config(User(node.port, ""))
    with ExitStack() as stack:
        connect(stack, node, key, 1)
        page = open_view(f"receivers?namespace={key['namespaceId']}&group=G&name=a.yaml&{gone}")
        expect(page.get_by_role("row").filter(has_text="10.8.0.0")).to_be_visible()


def test_instance_that_became_the_last_during_its_dialog_stays_online(node, open_view) -> None:
    namespace, user = phrases.unique("shop"), User(node.port, "")
    key = {"namespaceId": namespace, "serviceName": "orders"}
    for ip in ("10.6.0.1", "10.6.0.2"):
        register(node, namespace, "orders", ip)
    page = open_view(f"service?namespace={namespace}&name=orders")
    page.get_by_role("link", name="10.6.0.1").click()
    with page.expect_response("**/forecast/**"):
        page.get_by_role("dialog").get_by_label("Weight").fill("0")
    user.do("PUT", "/nacos/v3/admin/ns/instance", **key, ip="10.6.0.2", port=80, enabled="false")
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_text("No other instance of orders is serving.")).to_be_visible()
    assert {each["weight"] for each in user.do("GET", "/nacos/v3/admin/ns/instance/list", **key)} == {1}


@pytest.mark.parametrize(
    ("path", "button", "fields", "sentence"),
    [
        ("namespaces", "New namespace", {"Name": "a", "ID": "a b"}, "has characters that are not allowed"),
        ("namespaces", "New namespace", {"Name": "a", "ID": "public"}, "This name is taken already."),
        ("webhooks", "New webhook", {"Name": "a", "URL": "hooks"}, "A URL begins with http"),
        ("webhooks", "New webhook", {"Name": "a", "URL": "http://127.0.0.1/"}, "outside the networks that"),
    ],
)
def test_mistake_in_a_form_gets_a_plain_sentence(open_view, path, button, fields, sentence) -> None:
    page = open_view(path)
    page.get_by_role("button", name=button).click()
    for label, text in fields.items():
        page.get_by_role("dialog").get_by_label(label, exact=True).fill(text)
    page.keyboard.press("Enter")
    expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text(sentence)


def test_aborted_rollout_counts_the_clients_of_a_gray_release(node, open_view) -> None:
    user = User(node.port, "")
    key = add_config(user)
    with ExitStack() as stack, nacos_core.connect(node.address, namespace=key["namespaceId"]) as client:
        (listener,) = connect(stack, node, key, 1)
        id = user.do("POST", ROLLOUT, **key, content=NEW, pauseSeconds=600)["changeId"]
        client.gray.start("a.yaml", "port: 3\n", group="G", percent=100, force=True)
        listen(listener, key, "port: 3\n")
        user.do("POST", f"{ROLLOUT}/abort", **key)
        page = open_view(f"change?id={id}")
        expect(page.get_by_role("article")).to_contain_text("0 of 1 client has the old content again.1 has a gray")
        shown = describe_returned(client.changes.get(id).returned)
        assert shown == "0 of 1 have the old content again; with a gray release: 1"


def test_request_follows_its_renewal_and_an_open_dialog_does_not(guarded, accounts, open_view) -> None:
    admin, name = User(guarded.port, accounts.token), phrases.unique("ann")
    key = add_config(admin)
    ann = User(guarded.port, accounts.add(name, **{key["namespaceId"]: "rw"}))
    id = ann.request(NEW, **key)
    admin.publish("port: 3\n", **key)
    page = open_view(f"review?id={id}", guarded)
    log_in(page, "nacos", ADMINISTRATOR_PASSWORD)
    approve, dialog = page.get_by_role("button", name="Approve"), page.get_by_role("dialog")
    expect(approve).to_be_disabled()
    ann.do("PUT", REQUEST, id=id, revision=1, renew="true")
    expect(page.locator("pre")).to_contain_text("-port: 3")
    approve.click()
    expect(dialog.get_by_role("button", name="Approve")).to_be_enabled()  # it has its forecast
    ann.request("port: 4\n", **key, reviewId=id)
    expect(page.locator("pre")).to_contain_text("+port: 4")
    expect(page.get_by_text("Read revision 3 before you decide")).to_be_visible()
    dialog.get_by_role("button", name="Approve").click()
    expect(dialog.get_by_role("button", name="Approve")).to_be_disabled()
    assert ann.state(id) == "open"

    admin.do("PUT", "/nacos/v3/admin/review/protection", namespaceId=key["namespaceId"])
    page.goto(f"http://{guarded.address}/nacos/ui/config?namespace={key['namespaceId']}&group=G&name=a.yaml")
    page.get_by_label("Content", exact=True).click()
    page.keyboard.type("x: 1")
    page.get_by_role("button", name="Review and publish").click()
    expect(dialog).to_contain_text("is open too")  # before any button is pressed
